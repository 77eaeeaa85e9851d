/** Clients of a hung leader, whose sockets stay open but deliver no data. */
import type { Duplex } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { dialTcp } from '../../transport/dial.js';
import type { Dial } from '../../values.js';
import { LeaderConnector, type DqliteClient } from '../index.js';
import { STEADY, startCluster, type TestCluster } from '../node.fixture.js';

/** Longer than any test, so no call ends by a timeout. */
const DEADLINE_MS = 600_000;

let cluster: TestCluster | undefined;
let stalled: Set<string>;
let streams: Map<Duplex, string>;
let client: DqliteClient;

beforeEach(async () => {
  stalled = new Set();
  streams = new Map();
  cluster = await startCluster(3, STEADY);
  client = cluster.client({ dial, silenceMs: 100, deadlineMs: DEADLINE_MS });
  await client.exec('CREATE TABLE t (n)');
  await client.exec('INSERT INTO t VALUES (1)');
});
afterEach(async () => {
  await cluster?.[Symbol.asyncDispose]();
  cluster = undefined;
});

/** Dials a node. Nothing is read from a stalled node, on existing or new connections. */
const dial: Dial = async (address, signal) => {
  const stream = await dialTcp(address, signal);
  streams.set(stream, address);
  if (stalled.has(address)) stream.pause();
  return stream;
};

/** Makes the leader look hung to the client, and transfers leadership to another node. */
async function stallLeader(): Promise<{ readonly before: string; readonly after: string }> {
  const servers = cluster?.servers ?? (() => []);
  const leader = await new LeaderConnector({ dial: dialTcp, servers }).connect();
  const before = leader.address;
  stalled.add(before);
  for (const [stream, address] of streams) if (address === before) stream.pause();
  const next = servers().find(({ address }) => address !== before);
  if (next === undefined) throw new Error('there is no other node');
  await leader.transfer(next.id).finally(() => leader.close());
  return { before, after: next.address };
}

describe('when a hung leader has been replaced', () => {
  it('a write gets an unknown outcome, and the next one succeeds', async () => {
    const { before, after } = await stallLeader();

    await expect(client.exec('INSERT INTO t VALUES (2)')).rejects.toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      message: expect.stringContaining(
        `sent to ${before} may or may not have been committed (it did not respond, and ${after} is now the leader)`,
      ),
    });
    await client.exec('INSERT INTO t VALUES (3)');

    const { rows } = await client.query('SELECT n FROM t WHERE n IN (1, 3) ORDER BY n');
    expect(rows).toEqual([[1], [3]]);
  });

  it('reads are retried on the new leader', async () => {
    await client.query('SELECT n FROM t', [], { consistency: 'linearizable' });
    await stallLeader();

    const reads = await Promise.all([
      client.query('SELECT n FROM t'),
      client.query('SELECT n FROM t', [], { consistency: 'linearizable' }),
    ]);

    expect(reads.map(({ rows }) => rows)).toEqual([[[1]], [[1]]]);
  });

  it('a transaction has no effect and is retryable', async () => {
    const lease = await client.acquire();
    await lease.begin();
    await lease.exec('INSERT INTO t VALUES (2)');
    await stallLeader();

    await expect(lease.query('SELECT n FROM t')).rejects.toMatchObject({
      code: 'CONNECTION_LOST',
      retry: 'transaction',
      outcome: 'not-executed',
    });
    await lease.rollback();
    await lease.release();
    expect((await client.query('SELECT n FROM t')).rows).toEqual([[1]]);
  });
});

it('does not interrupt a slow statement while its node is still the leader', async () => {
  const sensitive = cluster?.client({ dial, silenceMs: 5 });
  const slow =
    'WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c WHERE n < 1000000) SELECT count(*) FROM c';
  const began = streams.size;

  expect((await sensitive?.query(slow))?.rows).toEqual([[1_000_000]]);

  expect(sensitive?.stats.retries).toBe(0);
  expect(streams.size, 'the client searched for another leader').toBeGreaterThan(began + 1);
});
