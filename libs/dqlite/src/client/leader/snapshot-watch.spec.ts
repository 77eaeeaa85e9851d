import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { eventually } from '../../native/node.fixture.js';
import type { DqliteClient } from '../client.js';
import { DqliteConnection } from '../connection/connection.js';
import { startCluster, type TestCluster } from '../node.fixture.js';
import { IDLE_SNAPSHOT_MS } from './snapshot-watch.js';

const LIMIT_BYTES = 4 * 2 ** 20;
const UPDATE = 'UPDATE doc SET body = randomblob(200000)';
const TOO_OLD = { code: 'SNAPSHOT_TOO_OLD' };

let cluster: TestCluster;
let writer: DqliteClient;

beforeAll(async () => {
  cluster = await startCluster(1);
  writer = cluster.client();
  await writer.exec("CREATE TABLE doc AS SELECT x'' AS body");
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function beginReading(client: DqliteClient) {
  const lease = await client.acquire();
  await lease.begin('deferred');
  await lease.query('SELECT count(*) FROM doc');
  return lease;
}

async function retainedBytes(): Promise<number> {
  return Number((await writer.query('PRAGMA microcluster_wal_pages')).rows[0]?.[0]) * 4096;
}

/** Writes until the leader has retained more than the limit, and has then checkpointed. */
async function writeUntilCheckpoint(): Promise<void> {
  for (const isAbove of [true, false]) {
    await eventually('the log to cross the limit', async () => {
      await writer.exec(UPDATE);
      return (await retainedBytes()) > LIMIT_BYTES === isAbove;
    });
  }
}

describe('on the pinned engine', () => {
  it('aborts a read transaction that makes the leader retain too much', async () => {
    const client = cluster.client({ maxRetainedBytes: LIMIT_BYTES, poolSize: 1 });
    const lease = await beginReading(client);

    await writeUntilCheckpoint();

    await expect(lease.query('SELECT 1')).rejects.toMatchObject(TOO_OLD);
    await lease.release();
    expect((await client.query('SELECT count(*) FROM doc')).rows).toEqual([[1]]);
  });

  it('aborts a stream in the same way', async () => {
    const client = cluster.client({ maxRetainedBytes: LIMIT_BYTES });
    const rows = client.stream(`WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)
      SELECT i, (SELECT count(*) FROM doc) FROM n`);
    await rows.next();

    await writeUntilCheckpoint();

    const readAll = async () => {
      for await (const { row } of rows) expect(row).toHaveLength(2);
    };
    await expect(readAll()).rejects.toMatchObject(TOO_OLD);
  });
});

it('keeps an idle read transaction while nothing is written', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const lease = await beginReading(cluster.client());

  await vi.advanceTimersByTimeAsync(IDLE_SNAPSHOT_MS + 1_000);

  expect((await lease.query('SELECT 1')).rows).toEqual([[1]]);
  await lease.release();
});

it('ends an idle read transaction on a leader that does not report what it retains', async () => {
  vi.spyOn(DqliteConnection.prototype, 'hasPinnedEngine', 'get').mockReturnValue(false);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const lease = await beginReading(cluster.client());

  await vi.advanceTimersByTimeAsync(IDLE_SNAPSHOT_MS + 1_000);

  await expect(lease.query('SELECT 1')).rejects.toMatchObject(TOO_OLD);
  await lease.release();
});
