/** Real daemons whose own rows fill their small file systems. */
import { readdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { canMount, type SmallDisk } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { MIB, sql, storedBytes, WAIT } from './ballast.js';
import { formOnSmallDisks, untilReady } from './small-disks.js';

const CREATE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, body)';
const insertKib = (rows: number) =>
  `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
    INSERT INTO t (body) SELECT randomblob(1000) FROM n`;
const DELETE_OLDER_HALF = 'DELETE FROM t WHERE id <= (SELECT max(id) / 2 FROM t)';
const UPDATE_ONE_MIB = 'UPDATE t SET body = randomblob(1000) WHERE id <= 1024';

const doctor = async (member: Daemon) => (await member.tryControl('doctor', '--format', 'csv')).out;
const logOf = (member: Daemon) => readFile(member.logFile, 'utf8');
const backupFile = (member: Daemon, name = 'full.mcb') => join(dirname(member.logFile), name);

/** Repeats a statement until it is rejected for disk space. Returns how often it has succeeded. */
async function untilRejected(member: Daemon, query: string): Promise<number> {
  for (let count = 0; count < 10_000; count += 1) {
    const response = await sql(member, query);
    if (response.status === 507) return count;
    expect(response).toMatchObject({ status: 200 });
  }
  throw new Error('The statement was never rejected');
}

async function repeat(member: Daemon, times: number, query: string): Promise<void> {
  for (let i = 0; i < times; i += 1)
    expect(await sql(member, query)).toMatchObject({ status: 200 });
}

const untilAccepted = (member: Daemon, query: string) =>
  expect.poll(() => sql(member, query), WAIT).toMatchObject({ status: 200 });

/** Waits for the snapshot that follows large writes, which would compete with `leave()` for the free space. */
async function untilUsageIsStable(disk: SmallDisk): Promise<void> {
  const samples: number[] = [];
  await vi.waitUntil(() => {
    samples.push(disk.freeBytes);
    const recent = samples.slice(-20);
    return recent.length === 20 && Math.max(...recent) - Math.min(...recent) < MIB;
  }, WAIT);
}

async function expectRecovery({ members }: DaemonCluster): Promise<void> {
  for (const member of members) {
    await untilAccepted(member, insertKib(1));
    await untilReady(member);
  }
  await repeat(members[0], 10, insertKib(1024));
}

async function form(...options: Parameters<typeof formOnSmallDisks>) {
  const [cluster, disks] = await formOnSmallDisks(...options);
  await cluster.settled();
  await repeat(cluster.member(1), 1, CREATE);
  return { cluster, disks, c1: cluster.member(1) };
}

describe.runIf(canMount)('a database that fills its disks', () => {
  it.each([
    ['the older half', DELETE_OLDER_HALF],
    ['every second one', 'DELETE FROM t WHERE id % 2 = 0'],
  ])('accepts rows again after deleting %s of them', async (_, deleteHalf) => {
    const { cluster, c1 } = await form([300, 300, 300]);
    // The manual asks for four times the database.
    await repeat(c1, 75, insertKib(1024));
    expect(await doctor(c1)).toMatch(/warning.*The database needs 26\d MiB .* c3 has \d+ MiB/);

    await untilRejected(c1, insertKib(1024));
    await untilRejected(c1, insertKib(16));

    expect(await doctor(c1)).toMatch(/critical.*reached the limit of the voters' disks/);
    // A few more pages may fit.
    await expect
      .poll(async () => (await sql(c1, insertKib(4))).error, WAIT)
      .toContain('of disk space on each voter');
    await repeat(c1, 70, UPDATE_ONE_MIB);
    await untilReady(c1);
    await c1.issueToken('larger');
    await c1.control('backup', backupFile(c1));
    await untilAccepted(c1, deleteHalf);
    await expectRecovery(cluster);
    await c1.control('database', 'verify');
    if (deleteHalf === DELETE_OLDER_HALF) await c1.control('database', 'compact');
    for (const member of cluster.members) expect(await logOf(member)).not.toContain('suspended');
  });

  it('stops at the size that a quorum can store, although the leader has more room', async () => {
    const { cluster, c1 } = await form([2000, 250, 250]);

    expect(await untilRejected(c1, insertKib(64))).toBeLessThan(80 * 16);

    await repeat(c1, 1, DELETE_OLDER_HALF);
    await expectRecovery(cluster);
  });

  it.each(['running', 'restarted', 'stopped'])(
    'keeps growing without one smaller member, which is %s and returns after a delete',
    async (state) => {
      const { cluster, c1 } = await form([600, 600, 200]);
      const c3 = cluster.member(3);
      await repeat(c1, 160, insertKib(1024));
      await expect.poll(() => logOf(c3), WAIT).toMatch(/suspended-on-full-disk|disk-failed/);
      if (state !== 'running') await c3.stop();
      if (state === 'restarted') await c3.start();
      await repeat(c1, 100, UPDATE_ONE_MIB);

      await repeat(c1, 1, 'DELETE FROM t WHERE id > 40 * 1024');
      if (state === 'stopped') await c3.start();

      await expectRecovery(cluster);
      await cluster.settled();
      expect(readdirSync(join(c3.stateDir, 'database')).join()).not.toContain('damaged');
      await c1.stop();
      await untilAccepted(c3, insertKib(1));
    },
  );

  it('rejects updates that keep adding data', async () => {
    const { cluster, c1 } = await form([300]);
    await repeat(c1, 1, insertKib(3000));
    const grow = `UPDATE t SET body = randomblob(100000)
      WHERE id = (SELECT min(id) FROM t WHERE length(body) = 1000)`;

    const grown = await untilRejected(c1, grow);

    expect((await sql(c1, grow)).error).toContain('of disk space on each voter');
    await repeat(c1, 1, `DELETE FROM t WHERE id <= ${grown / 2}`);
    await expectRecovery(cluster);
  });

  it('keeps its log short during and after a temporary shortage', async () => {
    const { disks, c1 } = await form([400]);
    await repeat(c1, 90, insertKib(1024));
    await c1.control('database', 'compact');
    disks[0].leave(85);

    await untilRejected(c1, UPDATE_ONE_MIB);
    disks[0].clear();

    await untilAccepted(c1, UPDATE_ONE_MIB);
    await repeat(c1, 300, UPDATE_ONE_MIB);
    await expect.poll(() => storedBytes(c1), WAIT).toBeLessThan(3 * 90 * MIB);
  });

  it('has backups, online and offline, that fit on a new machine of the same size', async () => {
    const { disks, c1 } = await form([300]);
    const rows = 1024 * (await untilRejected(c1, insertKib(1024)));
    await untilUsageIsStable(disks[0]);
    disks[0].leave(5);

    await c1.control('backup', backupFile(c1, 'online.mcb'));
    await c1.stop();
    await c1.control('backup', backupFile(c1, 'offline.mcb'));

    for (const name of ['online.mcb', 'offline.mcb']) {
      const { c1: spare } = await form([300]);
      await spare.control('restore', '--yes', backupFile(c1, name));
      expect(await spare.control('sql', 'SELECT count(*) FROM t')).toContain(String(rows));
    }
  });

  it('can be replaced by a smaller backup', async () => {
    const { cluster, c1 } = await form([300]);
    await repeat(c1, 10, insertKib(1024));
    await c1.control('backup', backupFile(c1));
    await untilRejected(c1, insertKib(64));

    await c1.control('restore', '--yes', backupFile(c1));

    expect(await c1.control('sql', 'SELECT count(*) FROM t')).toContain('10240');
    await expectRecovery(cluster);
  });

  it('accepts rows again after a delete on the embedded engine', async () => {
    const { cluster, c1 } = await form([200], { engine: 'sqlite' });
    await repeat(c1, 170, insertKib(1024));
    await untilRejected(c1, insertKib(32));
    expect(await c1.tryControl('backup', backupFile(c1))).toMatchObject({ code: 0 });

    await repeat(c1, 20, 'DELETE FROM t WHERE id < (SELECT min(id) + 4096 FROM t)');

    await expectRecovery(cluster);
  });
});
