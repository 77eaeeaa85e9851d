/** A cluster of two, whose second member is a stand-by. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { hasHistory, previousRelease } from '../support/previous-release.js';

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
  await standBy.control('cluster', 'remove', 'c1', '--force');
  await expect.poll(() => copiesAt(standBy), WAIT).toEqual(['c2']);
});

it('keeps serving if the voter is removed just after the stand-by has died', async () => {
  await using cluster = await DaemonCluster.form(2);
  const [voter, standBy] = cluster.members;
  await standBy.kill();

  await expect(voter.control('cluster', 'remove', 'c1')).rejects.toThrow(/c2|offline/);

  expect((await voter.request('POST', '/1.0/items', { name: 'later' })).status).toBe(200);
  expect((await voter.tryControl('doctor', '--format', 'json')).out).toContain(
    'Only c1 has a current copy of the data',
  );
  await voter.control('cluster', 'remove', 'c2', '--force');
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

it.runIf(hasHistory).each([
  ['stand-by', 'voter', 0, 1],
  ['spare', 'spare', 1, 0],
])('has a %s once the %s of version 0.5 is upgraded', async (role, _, first, changes) => {
  const previous = join(await previousRelease(), 'dist/microd/main.js');
  await using cluster = await DaemonCluster.prepare(2, { heartbeat: '500ms' });
  const upgraded = cluster.members[first];
  const current = upgraded.nextProgram;
  for (const member of cluster.members) member.nextProgram = previous;
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.member(1).bootstrap();
  await cluster.join(cluster.member(2));
  await untilRoles(cluster, 'voter spare');

  // Without a handover, each member keeps its role.
  await upgraded.kill();
  upgraded.nextProgram = current;
  await upgraded.start();

  await untilRoles(cluster, `voter ${role}`);
  const heartbeats = new Set<string>();
  await expect
    .poll(async () => {
      const { metadata } = await upgraded.request('GET', '/core/1.0/cluster');
      heartbeats.add(metadata[1].last_heartbeat);
      return heartbeats.size;
    }, WAIT)
    .toBeGreaterThan(4);
  const logs = await Promise.all(cluster.members.map((member) => member.log(1_000)));
  expect(logs.join('\n').match(/database-role-changed/g) ?? []).toHaveLength(changes);
});

it.runIf(hasHistory)('has a spare again once the voter is rolled back to version 0.5', async () => {
  await using cluster = await DaemonCluster.form(2);
  const [voter] = cluster.members;
  await untilRoles(cluster, 'voter stand-by');

  await voter.kill();
  voter.nextProgram = join(await previousRelease(), 'dist/microd/main.js');
  await voter.start();

  await untilRoles(cluster, 'voter spare');
  expect((await cluster.member(2).tryControl('doctor')).out).toContain(
    'Only c1 has a current copy',
  );
});
