/** Transactions that the client opens implicitly, on a real node and with injected disconnects. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { dialTcp } from '../../transport/dial.js';
import type { Dial } from '../../values.js';
import type { DqliteClient } from '../index.js';
import { startCluster, STEADY, type TestCluster } from '../node.fixture.js';
import { BEGIN_BRIEF } from './brief-transaction.js';

const INSERT = 'INSERT INTO t VALUES (?)';
const READ = { sql: 'SELECT k FROM t WHERE rowid = last_insert_rowid()', parameters: [] };

let cluster: TestCluster;
let databases = 0;
let client: DqliteClient;
/** The requests sent since the test began. */
let sent: Buffer[];
/** Called before each request is sent. */
let onRequest: () => 'send' | 'disconnect';

const dial: Dial = async (address, signal) => {
  const stream = await dialTcp(address, signal);
  const write = stream.write.bind(stream);
  stream.write = (request: Buffer) => {
    sent.push(request);
    if (onRequest() === 'send') return write(request);
    stream.destroy();
    return true;
  };
  return stream;
};

beforeAll(async () => {
  cluster = await startCluster(1, STEADY);
});
afterAll(() => cluster[Symbol.asyncDispose]());

beforeEach(async () => {
  sent = [];
  onRequest = () => 'send';
  client = cluster.client({ dial, groupCommit: true, database: `brief-${++databases}` });
  await client.exec('CREATE TABLE t (k)');
  // Prepares the statements and registers the client.
  await Promise.all([0, 0, 0, 0, 0, 0].map(insert));
  await client.transaction((tx) => tx.exec('DELETE FROM t'));
  sent = [];
});

async function insert(key: number): Promise<unknown> {
  const write = { sql: INSERT, parameters: [key] };
  const [, read] = await client.batch([write, READ], { asOneWrite: true });
  return read?.rows[0]?.[0];
}

const keys = async (): Promise<unknown[]> =>
  (await client.query('SELECT k FROM t ORDER BY k')).rows.flat();

/** Disconnects at the request with this index, counted from 0. */
function disconnectAt(index: number): void {
  onRequest = () => (sent.length === index + 1 ? 'disconnect' : 'send');
}

describe('a brief transaction on a lease', () => {
  const write = { sql: INSERT, parameters: [1] };

  it("does not appear as the caller's transaction to a concurrent statement", async () => {
    const lease = await client.acquire();
    try {
      let concurrent: Promise<unknown> | undefined;
      let inTransaction: boolean | undefined;
      onRequest = () => {
        if (sent.length === 2) {
          inTransaction = lease.inTransaction;
          concurrent = lease.exec(INSERT, [2]);
        }
        return 'send';
      };
      await lease.batch([write, READ], { asOneWrite: true });
      await concurrent;

      expect(inTransaction).toBe(false);
      expect(await keys()).toEqual([1, 2]);
    } finally {
      await lease.release();
    }
  });

  it('leaves the lease usable after it was aborted', async () => {
    const lease = await client.acquire();
    try {
      const cancel = new AbortController();
      onRequest = () => {
        if (sent.length === 2) queueMicrotask(() => cancel.abort());
        return 'send';
      };
      const aborted = lease.batch([write, READ], { asOneWrite: true, signal: cancel.signal });
      await expect(aborted).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-executed' });

      await lease.exec(INSERT, [2]);
      expect(await keys()).toEqual([2]);
    } finally {
      await lease.release();
    }
  });

  it('is retried after a disconnect', async () => {
    const lease = await client.acquire();
    disconnectAt(1);
    await lease.batch([write, READ], { asOneWrite: true }).finally(() => lease.release());

    expect(await keys()).toEqual([1]);
  });
});

describe('a brief transaction', () => {
  it('begins with the exact SQL that the leader recognizes', async () => {
    await Promise.all([1, 2, 3].map(insert));
    await client.query('PRAGMA optimize');

    const begins = sent.filter((request) => request.includes('BEGIN IMMEDIATE'));
    expect(begins.map((request) => request.includes(`${BEGIN_BRIEF}\0`))).toEqual([
      true,
      true,
      true,
    ]);
  });

  it.each([
    ['BEGIN', 0],
    ['the statements', 1],
  ])('is retried after a disconnect at %s', async (_, index) => {
    disconnectAt(index);

    expect(await insert(1)).toBe(1);
    expect(await keys()).toEqual([1]);
    expect(client.stats.retries).toBe(1);
  });

  it('has an unknown outcome after a disconnect at COMMIT', async () => {
    disconnectAt(2);

    await expect(insert(1)).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    expect(await keys()).toEqual([]);
  });

  it.each([
    ['BEGIN', 3],
    ['the writes', 4],
    ['COMMIT', 5],
  ])('of a batch is retried after a disconnect at %s', async (_, index) => {
    disconnectAt(index);

    // The first write is not batched, and takes three round trips.
    expect(await Promise.all([1, 2, 3, 4].map(insert))).toEqual([1, 2, 3, 4]);
    expect(await keys()).toEqual([1, 2, 3, 4]);
    expect(client.stats.retries).toBeGreaterThan(0);
  });

  it('is retried if the client was paused and disconnected after its last statement', async () => {
    onRequest = () => {
      // Blocks this thread as SIGSTOP would. The length of the pause is the input of the test.
      if (sent.length === 2) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
      return sent.length === 3 ? 'disconnect' : 'send';
    };

    expect(await insert(1)).toBe(1);
    expect(await keys()).toEqual([1]);
  });
});
