/**
 * Whatever a cluster accepts, it can restart, restore and upgrade (docs/internals/memory.md).
 * `MEMORY_LIMIT_MIB` sets another limit, and prints the peak of each step.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { canMount } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import { snapshotsOf } from '../../libs/dqlite/src/native/raft-files.js';
import { WAIT } from '../disk/ballast.js';
import { databaseOf, expectEqualCopies, rolesOf } from '../disk/members.js';
import { untilReady } from '../disk/small-disks.js';
import type { Daemon } from '../support/daemon.js';
import { canLimitMemory, type MemoryLimit } from '../support/memory-limit.js';
import {
  CREATE,
  form,
  insertRows,
  logOf,
  machines,
  ROWS,
  sizeOf,
  untilRejected,
  valueOf,
} from './machines.js';

const MEMORY_LIMIT_MIB = process.env['MEMORY_LIMIT_MIB'];
const SUMMARY = "SELECT count(*) || ' ' || sum(length(body)) || ' ' || sum(id) FROM t";

const snapshots = (member: Daemon) =>
  snapshotsOf(readdirSync(databaseOf(member))).map(({ index }) => Number(index));

/** Returns a function that runs one step, and checks that the kernel has killed no process. */
function steps(limits: readonly MemoryLimit[]) {
  const report: Record<string, { seconds: number; peak: number }> = {};
  if (MEMORY_LIMIT_MIB) onTestFinished(() => console.table(report));
  return async (name: string, work: () => Promise<unknown>) => {
    const began = performance.now();
    let peak = 0;
    const sample = () => (peak = Math.max(peak, ...limits.map((limit) => limit.anonymous)));
    const timer = MEMORY_LIMIT_MIB ? setInterval(sample, 10) : undefined;
    try {
      await work();
    } finally {
      clearInterval(timer);
      report[name] = { seconds: Math.round((performance.now() - began) / 1000), peak };
      expect
        .soft(
          limits.map(({ kills }) => kills),
          name,
        )
        .toEqual(limits.map(() => 0));
    }
  };
}

describe.each([
  ['memory', { memory: Number(MEMORY_LIMIT_MIB ?? 640) }, canLimitMemory],
  ['disk space', { disk: 300 }, canMount],
])('a cluster that is limited by %s', (resource, size, canRun) => {
  it.runIf(canRun).each(Object.entries(ROWS))(
    'survives every operation when it is full of %s rows',
    { timeout: MEMORY_LIMIT_MIB ? 1_800_000 : 400_000 },
    async (_, row) => {
      const { cluster, limits } = await machines(Array.from({ length: 7 }, () => size));
      const [c1, c2, c3, c4, ...spareMachines] = cluster.members;
      const voters = [c1, c2, c3];
      const backup = join(cluster.directory, 'full.mcb');
      const step = steps(limits);
      let summary: unknown;

      await step('form', async () => {
        await form(cluster, voters);
        await valueOf(c1, CREATE);
      });
      await step('fill', async () => {
        // Either the daemon or the leader's engine rejects the rows, whichever notices first.
        const reason = resource === 'memory' ? 'memory' : 'disk';
        expect(await untilRejected(c1, insertRows(1000, row))).toContain(reason);
        expect(await untilRejected(c1, insertRows(30, row))).toContain(reason);
        const full = await sizeOf(c1);
        if (MEMORY_LIMIT_MIB) console.log(`The database has ${full} MiB.`);
        // The manual's rules.
        expect(full).toBeGreaterThan('memory' in size ? (size.memory - 286) / 2.5 : size.disk / 4);
      });
      await step('restart', async () => {
        await Promise.all(voters.map((member) => member.stop()));
        await Promise.all(voters.map((member) => member.start()));
        for (const member of voters) await untilReady(member);
      });
      await step('kill', async () => {
        await Promise.all(voters.map((member) => member.kill()));
        await Promise.all(voters.map((member) => member.start()));
        for (const member of voters) await untilReady(member);
      });
      await step('overwrite', async () => {
        await c3.kill();
        const rows = Number(await valueOf(c1, 'SELECT max(id) FROM t'));
        const known = Math.max(...[c1, c2].flatMap(snapshots));
        // The leader keeps the entries since its older snapshot.
        for (
          let from = 0;
          Math.min(...[c1, c2].flatMap(snapshots)) <= known || from < rows;
          from += 500
        ) {
          const overwrite = `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500)
            UPDATE t SET body = ${row} FROM n WHERE id = ${from % rows} + i`;
          await valueOf(c1, overwrite);
        }
        summary = await valueOf(c1, SUMMARY);
      });
      await step('catch up from a snapshot', async () => {
        const own = snapshots(c3);
        await c3.start();
        await untilReady(c3);
        await expect.poll(() => rolesOf(c1, voters), WAIT).toEqual(['voter', 'voter', 'voter']);
        expect(snapshots(c3).filter((index) => own.includes(index))).toEqual([]);
      });
      await step('add a member', async () => {
        await c4.start();
        await cluster.join(c4);
        await expect.poll(() => snapshots(c4), WAIT).not.toEqual([]);
        await untilReady(c4);
      });
      await step('verify', () => expectEqualCopies(c1));
      await step('back up', () => c2.control('backup', backup));
      await step('upgrade', async () => {
        for (const member of [c4, ...voters]) {
          await member.stop();
          member.nextEnvironment['ITEMS_RELEASE'] = '2';
          await member.start();
          await untilReady(member);
        }
        expect(await logOf(c4)).toMatch(/schema-tried|schema-trial-skipped/);
        await valueOf(c1, 'SELECT quantity FROM items');
        expect(await valueOf(c1, SUMMARY)).toBe(summary);
      });
      await Promise.all([c4, ...voters].map((member) => member.kill()));

      await step('restore into a new cluster', async () => {
        await form(cluster, spareMachines);
        await spareMachines[0].control('restore', backup, '--yes');
        await expectEqualCopies(spareMachines[0]);
      });
      await step('restart after the restore', async () => {
        await Promise.all(spareMachines.map((member) => member.kill()));
        await Promise.all(spareMachines.map((member) => member.start()));
        for (const member of spareMachines) await untilReady(member);
        expect(await valueOf(spareMachines[2], SUMMARY)).toBe(summary);
      });
      for (const member of cluster.members) {
        expect(await logOf(member)).not.toMatch(
          /database-process-restarting|suspended|disk-failed/,
        );
      }
    },
  );
});
