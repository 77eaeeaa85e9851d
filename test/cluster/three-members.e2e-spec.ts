/** Tests on one shared cluster of three real daemons. `test/tour` covers cluster formation. */
import { afterAll, beforeAll } from 'vitest';
import { describeTargets } from '../membership/target.js';
import { DaemonCluster } from '../support/cluster.js';
import { describeFaults } from './faults.js';
import { describeMaintenance } from './maintenance.js';
import { describeRestarts } from './restarts.js';

let cluster: DaemonCluster;

beforeAll(async () => {
  cluster = await DaemonCluster.form(3, { args: ['--drain-timeout', '30s'] });
  await cluster.settled();
});
afterAll(() => cluster.close());

describeRestarts(() => cluster);
describeFaults(() => cluster);
describeTargets(() => cluster);
describeMaintenance(() => cluster);
