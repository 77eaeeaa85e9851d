/** A job stays bound to its member while everything else that identifies the member changes. */
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect, it } from 'vitest';
import { CLOSED, fileIn, flipBit } from '../../libs/dqlite/test/disk/damage.fixture.js';
import { databaseOf, nodeOf, untilHealthy } from '../disk/members.js';
import { DaemonCluster } from '../support/cluster.js';
import { testProgram } from '../support/programs.js';
import { add, call, LATER, runsOf, untilJob } from './jobs.js';

it('runs a job after a self-repair, a new certificate, a new address, a recovery and a restore', async () => {
  const program = testProgram('test/services/job-application');
  await using cluster = await DaemonCluster.form(3, { program });
  const [c1, c3] = [cluster.member(1), cluster.member(3)];
  const id = await add(c1, 'kept', { member: 'c3', delayMs: LATER });
  const lost = await add(c1, 'lost', { member: 'c2', delayMs: LATER });
  const backup = join(cluster.directory, 'backup');
  await c1.control('backup', backup);
  await untilHealthy(cluster.members);

  const node = await nodeOf(c3);
  await c3.stop();
  flipBit(fileIn(databaseOf(c3), CLOSED));
  await c3.start();
  await untilHealthy(cluster.members);
  expect(await nodeOf(c3)).not.toBe(node);

  await c3.control('certificates', 'renew');
  await c3.stop();
  c3.nextEnvironment['MICROCLUSTER_ADDRESS'] = await freeAddress();
  await c3.start();
  await cluster.settled();
  // The leader has all entries, so the recovery keeps the new certificate and address.
  await c3.tryControl('cluster', 'transfer-leadership', 'c3');

  await Promise.all(cluster.members.map((member) => member.kill()));
  await c3.control('cluster', 'edit', '--lost', 'c1,c2', '--yes');
  await c3.start();
  await c3.control('restore', backup, '--yes');
  await call(c3, 'runNow', id);
  await untilJob(c3, id, { state: 'completed' });
  expect(await runsOf(c3)).toEqual(['c3 kept']);

  await untilJob(c3, lost, { state: 'delayed' });
  await c3.control('cluster', 'remove', 'c2', '--force', '--yes');
  await untilJob(c3, lost, { state: 'failed', error: expect.stringContaining('c2 was removed') });
});
