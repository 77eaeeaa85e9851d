/** Linearizable reads succeed only after a quorum has confirmed the leader. */
import { afterEach, describe, expect, it } from 'vitest';
import { isDqliteError } from '../../errors/index.js';
import type { DqliteClient } from '../index.js';
import { startCluster, type TestCluster } from '../node.fixture.js';
import { BARRIER_DATABASE } from './read-barrier.js';

let cluster: TestCluster | undefined;
afterEach(async () => {
  await cluster?.[Symbol.asyncDispose]();
  cluster = undefined;
});

const LINEARIZABLE = { consistency: 'linearizable' } as const;

async function start(size: number): Promise<{ client: DqliteClient; passed(): Promise<number> }> {
  cluster = await startCluster(size);
  const client = cluster.client();
  await client.exec('CREATE TABLE t (n)');
  await client.exec('INSERT INTO t VALUES (1)');
  const barriers = cluster.client({ database: BARRIER_DATABASE });
  const passed = async (): Promise<number> => {
    const tables = await barriers.query("SELECT 1 FROM sqlite_master WHERE name = 'barrier'");
    if (tables.rows.length === 0) return 0;
    return Number((await barriers.query('SELECT passed FROM barrier')).rows[0]?.[0]);
  };
  return { client, passed };
}

describe('a linearizable read', () => {
  it('is preceded by a barrier commit for query, exec and stream, unlike other reads', async () => {
    const { client, passed } = await start(1);
    await client.query('SELECT n FROM t');
    expect(await passed()).toBe(0);

    expect((await client.query('SELECT n FROM t', [], LINEARIZABLE)).rows).toEqual([[1]]);
    expect(await passed()).toBe(1);
    await client.exec('UPDATE t SET n = 2 WHERE n = 9', [], LINEARIZABLE);
    expect(await passed()).toBe(2);
    const stream = client.stream('SELECT n FROM t', [], LINEARIZABLE);
    for await (const { row } of stream) expect(row).toEqual([1]);
    expect(await passed()).toBe(3);
  });

  it('costs one commit per transaction, and does not need the write lock', async () => {
    const { client, passed } = await start(1);
    const writer = await client.acquire({ write: true });
    await writer.begin();
    await writer.exec('INSERT INTO t VALUES (2)');

    const counts = await client.transaction(
      async (lease) => {
        const first = await lease.query('SELECT count(*) FROM t', [], LINEARIZABLE);
        const second = await lease.query('SELECT count(*) FROM t', [], LINEARIZABLE);
        return [first.rows, second.rows];
      },
      { mode: 'deferred', ...LINEARIZABLE },
    );

    expect(counts).toEqual([[[1]], [[1]]]);
    expect(await passed()).toBe(1);
    await writer.release();
  });

  it('shares its commit with concurrent reads', async () => {
    const { client, passed } = await start(1);

    await Promise.all(
      Array.from({ length: 40 }, () => client.query('SELECT n FROM t', [], LINEARIZABLE)),
    );

    // Connections are still being opened, so the reads reach the barrier in several groups.
    expect(await passed()).toBeLessThan(20);
  });

  it('fails on a leader without a quorum, which still serves stale reads', async () => {
    const { client } = await start(3);
    await client.query('SELECT n FROM t', [], LINEARIZABLE);
    const leader = await client.acquire();
    const { rows } = await leader.query('SELECT n FROM t');
    await cluster?.stopFollowers();

    const stale = await leader.query('SELECT n FROM t', [], { deadlineMs: 1000 });
    const fresh = leader.query('SELECT n FROM t', [], { ...LINEARIZABLE, deadlineMs: 1000 });

    expect(stale.rows).toEqual(rows);
    // The leader may step down within that second.
    await expect(fresh).rejects.toSatisfy((error) =>
      isDqliteError(error, 'TIMEOUT', 'NO_LEADER', 'NOT_LEADER', 'LEADERSHIP_LOST'),
    );
    await leader.release();
  });

  it('succeeds after a failover', async () => {
    const { client } = await start(3);
    await client.query('SELECT n FROM t', [], LINEARIZABLE);
    await cluster?.stopLeader();

    const { rows } = await client.query('SELECT n FROM t', [], {
      ...LINEARIZABLE,
      deadlineMs: 60_000,
    });

    expect(rows).toEqual([[1]]);
  });
});
