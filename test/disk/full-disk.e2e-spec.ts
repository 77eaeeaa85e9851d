/** Real daemons on small file systems that another file fills. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { canMount } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import type { Daemon } from '../support/daemon.js';
import { addBallast, MIB, sql, WAIT } from './ballast.js';
import { formOnSmallDisks, readiness, untilReady } from './small-disks.js';

/** A member keeps 30 MiB of it free, and stops following below 15 MiB. */
const DISK_MIB = 300;

const form = (count: number) => formOnSmallDisks(Array.from({ length: count }, () => DISK_MIB));

const untilDiskFails = (member: Daemon) =>
  expect
    .poll(() => readiness(member), WAIT)
    .toMatchObject({ status: 503, error: expect.stringContaining('disk: ') });
const insert = (member: Daemon, bytes = 1) =>
  sql(member, `INSERT INTO ballast (body) VALUES (randomblob(${bytes}))`);

/**
 * The ballast makes a snapshot due within a few log entries. Waits for it, and for the segment that the member then
 * preallocates, because both would otherwise take the free space that a test leaves.
 */
async function untilSnapshot(member: Daemon): Promise<void> {
  const count = async (name: RegExp): Promise<number> =>
    (await readdir(join(member.stateDir, 'database'))).filter((it) => name.test(it)).length;
  const write = () => insert(member).then(() => count(/^snapshot-[\d-]+$/));
  await expect.poll(write, WAIT).toBe(1);
  await expect.poll(() => insert(member).then(() => count(/^open-/)), WAIT).toBe(3);
}

describe.runIf(canMount)('a full disk', () => {
  it.each([
    { members: 1, freeMib: 3 },
    { members: 3, freeMib: 26 },
  ])(
    'on all of $members members is resolved by a delete and a compaction',
    async ({ members, freeMib }) => {
      const [cluster, disks] = await form(members);
      const c1 = cluster.member(1);
      await addBallast(c1, 40);
      await cluster.settled();
      await Promise.all(cluster.members.map(untilSnapshot));
      for (const disk of disks) disk.leave(freeMib);
      for (const member of cluster.members) await untilDiskFails(member);
      expect(await insert(c1)).toMatchObject({ status: 507 });
      expect(await c1.request('GET', '/core/1.0/livez')).toMatchObject({ status: 200 });
      expect((await c1.tryControl('doctor', '--format', 'csv')).out).toContain('it rejects writes');
      expect((await c1.tryControl('database', 'compact')).err).toMatch(
        /needs \d+ MiB of disk space on c\d/,
      );

      await c1.control('sql', '--transaction', 'DELETE FROM ballast WHERE id > 100');
      await c1.control('database', 'compact');

      for (const member of cluster.members) await untilReady(member);
      expect(await insert(c1)).toMatchObject({ status: 200 });
    },
  );

  it('is resolved by a large delete alone', async () => {
    const [cluster, [disk]] = await form(1);
    const c1 = cluster.member(1);
    await addBallast(c1, 40);
    await untilSnapshot(c1);
    disk.leave(3);
    await untilDiskFails(c1);

    await c1.control('sql', 'DELETE FROM ballast WHERE id > 10000');

    await untilReady(c1);
    await expect.poll(() => insert(c1), WAIT).toMatchObject({ status: 200 });
  });

  it('does not keep a member from starting, so that the operator can delete', async () => {
    const [cluster, [disk]] = await form(1);
    const c1 = cluster.member(1);
    await addBallast(c1, 40);
    await untilSnapshot(c1);
    disk.leave(3);
    await untilDiskFails(c1);
    await c1.stop();

    await c1.start();

    await c1.control('sql', 'DROP TABLE ballast');
    expect(await c1.control('database', 'compact')).toMatch(/ to 0\.\d MiB/);
    await untilReady(c1);
  });

  it('on a follower fails its readiness until there is space, and is not logged as a crash', async () => {
    const [cluster, [, disk]] = await form(2);
    const c2 = cluster.member(2);
    const log = () => readFile(c2.logFile, 'utf8');

    disk.leave(1);
    await expect.poll(log, WAIT).toContain('database-suspended-on-full-disk');
    await untilDiskFails(c2);
    await untilReady(cluster.member(1));
    disk.clear();

    await untilReady(c2);
    expect(await log()).not.toContain('database-process-restarting');
  });

  it('on the only voter is named by the error, the doctor and the readiness of the others', async () => {
    const [cluster, [disk]] = await form(2);
    const c2 = cluster.member(2);
    await addBallast(c2, 1);
    const rejection = {
      status: 507,
      error: expect.stringContaining('does not fit on the disk of the leader'),
    };
    disk.leave(32);
    const report = async () =>
      (await cluster.member(1).request('GET', '/core/internal/report')).metadata;
    await expect.poll(async () => (await report()).disk_capacity, WAIT).toBeLessThan(100 * MIB);

    // It exceeds the free space. It compresses, so it is within the limit of the data, which the leader checks first.
    const write = `INSERT INTO ballast (body) VALUES (zeroblob(${33 * MIB}))`;
    expect(await sql(c2, write)).toMatchObject(rejection);
    expect((await c2.tryControl('doctor', '--format', 'csv')).out).toMatch(
      /c1 .*a write of 3\d MiB did not fit/,
    );
    await untilReady(c2);

    disk.leave(0);
    for (const bytes of [MIB, 20_000]) while ((await insert(c2, bytes)).status === 200);
    expect(await insert(c2, 20_000)).toMatchObject({
      status: 507,
      error: expect.stringMatching(/disk of the leader|disk space on each voter/),
    });
    await untilDiskFails(c2);
    disk.clear();
    await untilReady(c2);
  });
});
