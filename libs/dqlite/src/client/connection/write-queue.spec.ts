/** Writers of several clients in the queue of the pinned engine. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ClientLease, DqliteClient, DqliteConnection } from '../index.js';
import { startCluster, STEADY, type TestCluster } from '../node.fixture.js';

describe('the write queue', () => {
  let cluster: TestCluster;
  let client: DqliteClient;
  let holder: ClientLease;
  const opened: { close(): unknown }[] = [];

  beforeAll(async () => {
    cluster = await startCluster(1, STEADY);
    client = cluster.client();
    await client.exec('CREATE TABLE t (a)');
  });
  afterAll(() => cluster[Symbol.asyncDispose]());
  beforeEach(async () => {
    await client.exec('DELETE FROM t');
    holder = await client.acquire();
    await holder.begin();
  });
  afterEach(async () => {
    await holder.release();
    for (const resource of opened.splice(0)) await resource.close();
  });

  async function connect({ hasExtensions = true } = {}): Promise<DqliteConnection> {
    const connection = await cluster.connect();
    opened.push(connection);
    await connection.open('test');
    if (hasExtensions) await connection.identifyEngine({});
    return connection;
  }

  function otherClient(): DqliteClient {
    const other = cluster.client({ groupCommit: true });
    opened.push(other);
    return other;
  }

  const values = async () => (await client.query('SELECT a FROM t ORDER BY rowid')).rows.flat();

  it('grants the lock in the order of arrival', async () => {
    const begins = [
      'IMMEDIATE',
      'IMMEDIATE TRANSACTION shared',
      'EXCLUSIVE',
      'IMMEDIATE TRANSACTION brief',
    ];
    const writes = [];
    for (const [at, begin] of [...begins, ...begins].entries()) {
      const connection = await connect();
      writes.push(
        connection.exec(`BEGIN ${begin}`).then(async () => {
          await connection.exec('INSERT INTO t VALUES (?)', [at]);
          return connection.exec('COMMIT');
        }),
      );
    }

    await holder.commit();
    await Promise.all(writes);

    expect(await values()).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  });

  it('lets every kind of write wait without a retry', async () => {
    const writers = [otherClient(), otherClient(), otherClient(), otherClient()] as const;
    const writes = Promise.all([
      writers[0].exec('INSERT INTO t VALUES (1)'),
      writers[1].exec('CREATE TABLE created (a)'),
      writers[2].exec('PRAGMA user_version = 7'),
      writers[3].transaction((lease) => lease.exec('INSERT INTO t VALUES (1)')),
    ]);
    // This takes longer than the engine lets a client without the extensions wait.
    const plain = await connect({ hasExtensions: false });
    await expect(plain.exec('INSERT INTO t VALUES (2)')).rejects.toMatchObject({ code: 'BUSY' });

    await holder.commit();
    const [inserted] = await writes;

    expect(inserted).toEqual({ lastInsertId: expect.any(Number), rowsAffected: 1 });
    expect(await values()).toEqual([1, 1]);
    expect((await client.query('PRAGMA user_version')).rows).toEqual([[7]]);
    expect(writers.map(({ stats }) => stats.retries)).toEqual([0, 0, 0, 0]);
  });

  it('keeps the rows of INSERT OR FAIL after a wait, as it does without one', async () => {
    await holder.exec('CREATE TABLE kept (a UNIQUE)');
    await holder.commit();
    await holder.begin();
    const write = otherClient()
      .exec('INSERT OR FAIL INTO kept VALUES (1), (1), (2)')
      .catch((error: unknown) => error);
    await expect(
      otherClient().exec('DELETE FROM t', [], { deadlineMs: 100 }),
    ).rejects.toMatchObject({ code: 'TIMEOUT' });

    await holder.commit();

    expect(await write).toMatchObject({ code: 'CONSTRAINT' });
    expect((await client.query('SELECT a FROM kept')).rows).toEqual([[1]]);
  });

  it('does not run a write that has timed out in the queue', async () => {
    const write = otherClient().exec('INSERT INTO t VALUES (1)', [], { deadlineMs: 300 });
    const plain = await connect({ hasExtensions: false });
    const abandoned = plain.exec('INSERT INTO t VALUES (2)', [], { deadlineMs: 100 });

    await expect(abandoned).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    await expect(write).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'not-executed' });
    await holder.commit();

    await client.exec('INSERT INTO t VALUES (3)');
    expect(await values()).toEqual([3]);
  });

  it.each([false, true])(
    'serves others beside a busy client (shared: %s)',
    async (sharedCommit) => {
      const busy = otherClient();
      const stop = new AbortController();
      const load = Array.from({ length: 8 }, async () => {
        while (!stop.signal.aborted)
          await busy.transaction((lease) => lease.exec('INSERT INTO t VALUES (0)'), {
            sharedCommit,
          });
      });
      await holder.commit();
      const plain = await connect({ hasExtensions: false });

      try {
        for (let i = 0; i < 5; i += 1) {
          await client.exec('INSERT INTO t VALUES (1)');
          await plain.exec('INSERT INTO t VALUES (2)');
        }
      } finally {
        stop.abort();
        await Promise.all(load);
      }

      expect((await values()).filter((a) => a !== 0)).toEqual([1, 2, 1, 2, 1, 2, 1, 2, 1, 2]);
    },
  );
});
