/** Tests the checkpoint that the leader runs after a commit, once the WAL has 1,000 pages. */
import { describe, expect, it } from 'vitest';
import { clientOf, numbers, startNode } from './nodes.fixture.js';

const CHECKPOINT_PAGES = 1_000;

describe('a checkpoint', () => {
  it('succeeds after a write that was interrupted in its last row', async () => {
    const node = await startNode();
    const client = clientOf([node]);
    await client.exec('CREATE TABLE t (a)');
    await client.exec('CREATE TABLE source (i INTEGER PRIMARY KEY)');
    await client.exec(`${numbers(30_000)} INSERT INTO source SELECT i FROM n`);

    async function commitsDespiteAbort(rows: number): Promise<boolean> {
      // The first row is slow enough for the abort to arrive, and large enough to make a checkpoint due.
      const insert = `INSERT INTO t
        SELECT CASE i WHEN 1 THEN substr(hex(randomblob(8000000)), 1, 5000000) END
        FROM source WHERE i <= ${rows}`;
      await client.exec(insert, [], { signal: AbortSignal.timeout(15) }).catch(() => undefined);
      return (await client.exec('DELETE FROM t', [], { idempotent: true })).rowsAffected > 0;
    }

    // The engine checks for an abort every 100,000 instructions. In the largest statement that still commits, that
    // check falls into the last row.
    for (let [low, high] = [1_000, 30_000]; high - low > 1;) {
      const rows = (low + high) >> 1;
      if (await commitsDespiteAbort(rows)) low = rows;
      else high = rows;
    }

    expect(node.crashes).toEqual([]);
  });

  it('keeps the error of the INSERT OR FAIL that made it due', async () => {
    const client = clientOf([await startNode()]);
    await client.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, a)');

    const insert = client.exec('INSERT OR FAIL INTO t VALUES (1, zeroblob(5000000)), (1, 0)');

    await expect(insert).rejects.toMatchObject({
      code: 'CONSTRAINT',
      serverMessage: 'UNIQUE constraint failed: t.id',
    });
    expect((await client.query('SELECT length(a) FROM t')).rows).toEqual([[5_000_000]]);
  });

  it('runs while transactions that change nothing keep borrowing the write lock', async () => {
    const client = clientOf([await startNode()]);
    await client.exec('CREATE TABLE t AS SELECT 0 AS a');
    const shared = { sharedCommit: true };
    let isWriting = true;
    let peakPages = 0;

    async function write(): Promise<void> {
      try {
        // 50 pages each, which is five times the threshold in total.
        for (let i = 0; i < 100; i += 1) {
          await client.transaction(
            (lease) => lease.exec('UPDATE t SET a = randomblob(200000)'),
            shared,
          );
        }
      } finally {
        isWriting = false;
      }
    }

    async function poll(): Promise<void> {
      // oxlint-disable-next-line no-unmodified-loop-condition
      while (isWriting) {
        await client.transaction(async (lease) => {
          const { rows } = await lease.query('PRAGMA microcluster_wal_pages');
          peakPages = Math.max(peakPages, Number(rows[0]?.[0]));
          // Holds the lock for longer than the writer's commit takes.
          await lease.query(`${numbers(100_000)} SELECT count(*) FROM n`);
        }, shared);
      }
    }

    await Promise.all([write(), poll(), poll()]);

    expect(peakPages).toBeGreaterThan(0);
    expect(peakPages).toBeLessThan(2 * CHECKPOINT_PAGES);
  });
});
