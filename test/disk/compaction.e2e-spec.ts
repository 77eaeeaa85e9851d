/** `microctl database compact` on real clusters. */
import { watch } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { lostWrites, Writer } from '../support/writer.js';
import { addBallast, MIB, sql, storedBytes, WAIT } from './ballast.js';

const BALLAST_MIB = 24;
/** The remaining rows, and the log of the writers since the compaction. */
const COMPACT_BYTES = 12 * MIB;

async function deleteBallast(cluster: DaemonCluster, holders: readonly Daemon[]): Promise<void> {
  await addBallast(cluster.member(1), BALLAST_MIB);
  for (const member of holders) {
    await expect.poll(() => storedBytes(member), WAIT).toBeGreaterThan(COMPACT_BYTES);
  }
  await sql(cluster.member(1), 'DELETE FROM ballast WHERE id > 100');
}

it('releases the space on voters and stand-bys under writes, and on a member that returns', async () => {
  await using cluster = await DaemonCluster.form(5);
  const [c1, c2, c3, c4, c5] = [1, 2, 3, 4, 5].map((at) => cluster.member(at));
  await deleteBallast(cluster, cluster.members);
  await c5.kill();
  expect((await c2.tryControl('doctor')).out).toContain('database compact');
  const writers = [c1, c3].map((member) => new Writer(member, member.name, 20));
  await Promise.all(writers.map((writer) => writer.progress(5)));

  const first = await c2.control('database', 'compact');
  const sizes = [c1, c2, c3, c4].map(storedBytes);
  await c4.control('database', 'compact');

  expect(first).toMatch(
    /^Compacted the database from 2\d\.\d MiB to 0\.\d MiB\nc5 will release the space when it has caught up\n$/,
  );
  expect(Math.max(...sizes)).toBeLessThan(COMPACT_BYTES);
  await Promise.all(writers.map((writer) => writer.progress(5).then(() => writer.stop())));
  expect(
    await lostWrites(
      c2,
      writers.flatMap(({ acknowledged }) => acknowledged),
    ),
  ).toEqual([]);
  await c5.start();
  await expect.poll(() => storedBytes(c5), WAIT).toBeLessThan(COMPACT_BYTES);
  expect((await c2.tryControl('doctor')).out).not.toContain('database compact');
});

it('releases the space on a spare that was a stand-by, also if it is offline', async () => {
  await using cluster = await DaemonCluster.form(7);
  const [c1, spare] = [cluster.member(1), cluster.member(4)];
  await deleteBallast(cluster, [spare]);
  // It hands its role to c7.
  await spare.stop();

  await c1.control('database', 'compact');
  await spare.start();

  await expect.poll(() => storedBytes(spare), WAIT).toBeLessThan(COMPACT_BYTES);
  expect(await spare.log(1_000)).toContain('spare-refreshing');
  await cluster.until('a spare', (rows) => rows.some(({ role }) => role === 'spare'));
});

it('keeps all data if every member is killed during a compaction', async () => {
  await using cluster = await DaemonCluster.form(3);
  const c1 = cluster.member(1);
  await addBallast(c1, 2 * BALLAST_MIB);
  await sql(c1, 'DELETE FROM ballast WHERE id % 2 = 0');
  const { stateDir } = await cluster.leader();
  const files = watch(join(stateDir, 'database'), { signal: AbortSignal.timeout(WAIT.timeout) });

  const interrupted = c1.tryControl('database', 'compact');
  // The leader begins a snapshot when it has applied the compaction.
  for await (const { filename } of files) if (filename?.startsWith('snapshot-')) break;
  for (const member of cluster.members) process.kill(-member.pid, 'SIGKILL');
  await Promise.all([interrupted, ...cluster.members.map((member) => member.kill())]);
  await Promise.all(cluster.members.map((member) => member.start()));

  await c1.control('database', 'compact');
  expect(await c1.control('sql', 'SELECT count(*) FROM ballast')).toContain(
    `${BALLAST_MIB * 1024}`,
  );
  expect(await c1.control('sql', 'PRAGMA integrity_check')).toContain('ok');
  for (const member of cluster.members)
    expect(storedBytes(member)).toBeLessThan(1.2 * BALLAST_MIB * MIB);
});
