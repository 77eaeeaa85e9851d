import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../support/eventually.js';
import { entriesOf } from './client.js';
import { begin, prepare, statusesAt } from './releases.js';

it('admits a machine whose release runs on a member, but on no founder', async () => {
  const cluster = await prepare(3, '1');
  onTestFinished(() => cluster.close());
  const [founder, upgraded, joiner] = cluster.members;
  const secretFile = `${founder.stateDir}.secret`;
  await writeFile(secretFile, randomBytes(32).toString('hex'), { mode: 0o600 });
  const serve = (machine, release) => {
    begin(machine, {
      RELEASE: release,
      EXPAND: '2',
      MICROCLUSTER_NAME: machine.name,
      MICROCLUSTER_ADDRESS: machine.address,
      MICROCLUSTER_FOUNDERS: `${founder.name}=${founder.address}`,
      MICROCLUSTER_SECRET_FILE: secretFile,
    });
    return eventually(`${machine.name} to serve`, 120_000, () => entriesOf(machine));
  };

  await serve(founder, '1');
  await serve(upgraded, '1');
  await upgraded.stop();
  await serve(upgraded, '2');
  await serve(joiner, '2');
  expect(Object.keys(await statusesAt(founder))).toHaveLength(3);
});
