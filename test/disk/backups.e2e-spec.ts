/** Backups on the small file system of the database. */
import { once } from 'node:events';
import { readdirSync, statSync } from 'node:fs';
import { get } from 'node:http';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { canMount } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import type { Daemon } from '../support/daemon.js';
import { addBallast, MIB, sql, WAIT } from './ballast.js';
import { formOnSmallDisks } from './small-disks.js';

const DISK_MIB = 200;
const INSERT_MIB = `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1024)
  INSERT INTO ballast (body) SELECT randomblob(1000) FROM n`;
const AUTOMATIC = { MICROCLUSTER_BACKUP_AUTOMATIC: '1' };

const takeNow = (member: Daemon) => member.request('POST', '/core/control/backups/stored');

function backupsOf({ stateDir }: Daemon): { name: string; size: number }[] {
  const folder = join(stateDir, 'automatic-backups');
  return readdirSync(folder).map((name) => ({
    name,
    size: statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0,
  }));
}

/** Waits for the scheduled backup, which would otherwise compete with those of the test. */
async function formWithBackup(engine: 'dqlite' | 'sqlite') {
  const formed = await formOnSmallDisks([DISK_MIB], { engine, env: AUTOMATIC });
  await expect.poll(() => formed[0].member(1).log(), WAIT).toContain('automatic-backup-stored');
  return formed;
}

async function mebibytesUntilRejected(member: Daemon): Promise<number> {
  let count = 0;
  while ((await sql(member, INSERT_MIB)).status === 200) count += 1;
  return count;
}

describe.runIf(canMount)('the automatic backups', () => {
  it.each(['dqlite', 'sqlite'] as const)(
    'take at most a fifth of the disk, and yield to another program on %s',
    async (engine) => {
      const [cluster, [disk]] = await formWithBackup(engine);
      const member = cluster.member(1);
      await addBallast(member, 9);
      for (let count = 0; count < 6; count += 1) expect((await takeNow(member)).status).toBe(200);
      const kept = backupsOf(member);
      const bytes = kept.reduce((sum, { size }) => sum + size, 0);
      expect(bytes).toBeLessThanOrEqual((DISK_MIB * MIB) / 5);
      expect(bytes).toBeGreaterThan(30 * MIB);

      // Less than the reserve of 20 MiB.
      disk.leave(19);

      await expect.poll(() => backupsOf(member).length, WAIT).toBeLessThan(kept.length);
      expect(await sql(member, INSERT_MIB)).toMatchObject({ status: 200 });
      expect(backupsOf(member).at(-1)).toEqual(kept.at(-1));
      expect(await member.log(10_000)).not.toContain('disk-space-low');
    },
  );

  it('are not deleted for a preview, or for the backup that precedes their own restore', async () => {
    const [cluster, [disk]] = await formWithBackup('sqlite');
    const member = cluster.member(1);
    await addBallast(member, 15);
    // The database can spare 66 MiB, so the budget holds two backups.
    disk.leave(99);
    const [{ location }] = (await takeNow(member)).metadata.backups;
    await takeNow(member);
    const query = new URLSearchParams({ location });

    for (const route of ['restore-preview', 'restore']) {
      expect(await member.request('POST', `/core/control/${route}?${query}`)).toMatchObject({
        status: 200,
      });
    }

    expect(await member.log(10_000)).not.toMatch(
      new RegExp(`deleted-for-space.*${basename(location)}[^]*backup-restored`),
    );
  });

  it('do not lower the limit of the database, and are skipped when they no longer fit', async () => {
    const [without] = await formOnSmallDisks([DISK_MIB]);
    const [cluster] = await formWithBackup('dqlite');
    const member = cluster.member(1);
    await addBallast(without.member(1), 9);
    await addBallast(member, 9);
    for (let count = 0; count < 4; count += 1) expect((await takeNow(member)).status).toBe(200);

    const limit = await mebibytesUntilRejected(without.member(1));
    expect(await mebibytesUntilRejected(member)).toBeGreaterThanOrEqual(limit - 1);

    await expect.poll(() => backupsOf(member), WAIT).toEqual([]);
    expect((await takeNow(member)).error).toContain('The backup was skipped');
    const doctor = async () => (await member.tryControl('doctor', '--format', 'csv')).out;
    await member.request('PATCH', '/core/control/backups/settings', { keep: 3 });
    await expect.poll(doctor, WAIT).toContain('The backup was skipped');
  });
});

describe.runIf(canMount)("a backup directory on the database's disk", () => {
  it("leaves room for the log's segments, which a restarted node has not allocated yet", async () => {
    // A node allocates them at its first write, such as that of a heartbeat.
    const [cluster, [disk]] = await formOnSmallDisks([DISK_MIB], { heartbeat: '60s' });
    const member = cluster.member(1);
    await addBallast(member, 4);
    await member.stop();
    // The segments take 24 MiB, and the reserve 20 MiB.
    disk.leave(55);
    member.nextEnvironment.MICROCLUSTER_BACKUP_DIRECTORY = join(member.stateDir, 'backups');

    await member.start();

    await expect.poll(() => member.log(), WAIT).toMatch(/backup-taken|The backup was skipped/);
    expect(await member.log()).not.toContain('backup-taken');
    expect(await sql(member, INSERT_MIB)).toMatchObject({ status: 200 });
  });

  it('gets no backup that would stop the writes', async () => {
    const [cluster] = await formOnSmallDisks([DISK_MIB]);
    const member = cluster.member(1);
    await addBallast(member, 12);
    await member.stop();
    Object.assign(member.nextEnvironment, {
      MICROCLUSTER_BACKUP_DIRECTORY: join(member.stateDir, 'backups'),
      MICROCLUSTER_BACKUP_KEEP: '100',
    });
    await member.start();
    await member.control('waitready');

    await expect.poll(async () => (await takeNow(member)).error, WAIT).toMatch(/was skipped/);

    expect(readdirSync(join(member.stateDir, 'backups')).length).toBeGreaterThan(3);
    expect(await sql(member, INSERT_MIB)).toMatchObject({ status: 200 });
  });
});

describe.runIf(canMount)('the temporary copy of a download', () => {
  it('yields before the member rejects a write', async () => {
    const [cluster, [disk]] = await formOnSmallDisks([DISK_MIB], { engine: 'sqlite' });
    const member = cluster.member(1);
    await addBallast(member, 30);
    const request = get({
      socketPath: join(member.stateDir, 'control.socket'),
      path: '/core/control/backup',
    });
    const [unread] = await once(request, 'response');

    disk.leave(15);

    await expect.poll(() => disk.freeBytes, WAIT).toBeGreaterThan(40 * MIB);
    await expect(unread.toArray()).rejects.toThrow('aborted');
    expect(await sql(member, INSERT_MIB)).toMatchObject({ status: 200 });
    expect(await member.log(10_000)).not.toContain('disk-space-low');
  });
});
