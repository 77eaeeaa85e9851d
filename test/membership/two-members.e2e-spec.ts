/** A cluster of two, whose second member is a stand-by. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';

const WAIT = { timeout: 30_000 };

const untilRoles = (cluster: DaemonCluster, roles: string, via?: Daemon) =>
  cluster.until(roles, (rows) => rows.map(({ role }) => role).join(' ') === roles, via);
const copiesAt = async (member: Daemon): Promise<unknown> =>
  (await member.request('GET', '/core/1.0/overview')).metadata.copies;
const itemsAt = async (member: Daemon): Promise<string> =>
  (await member.request('GET', '/1.0/items')).text;

it("is recovered from the stand-by after the loss of the voter's disk, with a warning", async () => {
  await using cluster = await DaemonCluster.form(2);
  const [voter, standBy] = cluster.members;
  await voter.request('POST', '/1.0/items', { name: 'kept' });
  await voter.control('database', 'compact');
  await expect.poll(() => copiesAt(voter), WAIT).toEqual(['c1', 'c2']);
  await Promise.all([voter.kill(), standBy.kill()]);
  await rm(voter.stateDir, { recursive: true });

  const { code, err } = await standBy.tryControl('cluster', 'edit', '--lost', 'c1', '--yes');
  await standBy.start();

  expect({ code, err }).toEqual({ code: 0, err: expect.stringContaining('lack the last writes') });
  expect(await itemsAt(standBy)).toContain('kept');
  await standBy.control('cluster', 'remove', 'c1', '--force', '--yes');
  await expect.poll(() => copiesAt(standBy), WAIT).toEqual(['c2']);
});

it('keeps serving if the voter is removed just after the stand-by has died', async () => {
  await using cluster = await DaemonCluster.form(2);
  const [voter, standBy] = cluster.members;
  await standBy.kill();

  await expect(voter.control('cluster', 'remove', 'c1', '--yes')).rejects.toThrow(/c2|offline/);

  expect((await voter.request('POST', '/1.0/items', { name: 'later' })).status).toBe(200);
  expect((await voter.tryControl('doctor', '--format', 'json')).out).toContain(
    'Only c1 has a current copy of the data',
  );
  await voter.control('cluster', 'remove', 'c2', '--force', '--yes');
});

it('replicates a restore, and repairs a stand-by that has lost its log', async () => {
  await using cluster = await DaemonCluster.form(2);
  const [voter, standBy] = cluster.members;
  const backup = join(cluster.directory, 'backup.mcb');
  await voter.request('POST', '/1.0/items', { name: 'restored' });
  await voter.control('backup', backup);
  await voter.control('sql', 'DELETE FROM items');
  await standBy.control('restore', '--yes', backup);
  await standBy.stop();
  for (const file of ['metadata1', 'metadata2'])
    await rm(join(standBy.stateDir, 'database', file), { force: true });

  await standBy.start();

  await untilRoles(cluster, 'voter stand-by');
  await expect.poll(() => copiesAt(voter), WAIT).toEqual(['c1', 'c2']);
  await voter.control('database', 'verify');
  expect(await itemsAt(standBy)).toContain('restored');
});
