/** Tests how the pinned engine treats the WAL frames of unusual commits. */
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { Channel } from '../client/connection/channel.js';
import { requestOne } from '../client/connection/exchanges.js';
import { Deadline } from '../client/deadline.js';
import { DqliteConnection } from '../client/index.js';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { dialTcp } from '../transport/dial.js';
import { encodeRequest } from '../wire/index.js';
import { DqliteProcess } from './dqlite-process.js';

describe('the pinned engine', () => {
  let host: DqliteProcess;
  let directory: ReturnType<typeof temporaryDirectory>;
  let address: string;

  async function connect(): Promise<DqliteConnection> {
    const connection = await DqliteConnection.connect({ dial: dialTcp, address });
    onTestFinished(() => connection.close());
    await connection.open('test');
    return connection;
  }

  /** Runs statements as a Go member may: with cache spills, and with those that our client rejects. */
  async function runUnrestricted(...statements: string[]): Promise<void> {
    const stream = await dialTcp(address, AbortSignal.timeout(10_000));
    onTestFinished(() => void stream.destroy());
    const [channel, deadline] = [new Channel(stream, address), new Deadline({})];
    const open = encodeRequest({ type: 'open', name: 'test' });
    await requestOne(channel, 'database', open, 'none', deadline);
    for (const sql of statements) {
      const frame = encodeRequest({ type: 'exec-sql', sql, parameters: [] });
      await requestOne(channel, 'result', frame, 'durable', deadline);
    }
  }

  async function values(): Promise<unknown[]> {
    return (await (await connect()).query('SELECT a FROM t ORDER BY a')).rows.flat();
  }

  async function start(): Promise<void> {
    host = new DqliteProcess();
    const transport = { kind: 'tcp' } as const;
    await host.start({ id: BOOTSTRAP_ID, address, directory: directory.path, transport });
  }

  beforeEach(async () => {
    [directory, address] = [temporaryDirectory(), await freeAddress()];
    await start();
    await runUnrestricted('CREATE TABLE t (a UNIQUE, b)');
  });
  afterEach(async () => {
    await host.stop();
    directory.remove();
  });

  it('commits the rows that INSERT OR FAIL keeps, and releases the write lock', async () => {
    const insert = (await connect()).exec('INSERT OR FAIL INTO t (a) VALUES (1), (2), (1), (3)');

    await expect(insert).rejects.toMatchObject({ code: 'CONSTRAINT' });
    await (await connect()).exec('INSERT INTO t (a) VALUES (4)');
    expect(await values()).toEqual([1, 2, 4]);
  });

  it('commits a write with RETURNING that is sent as an exec, and releases the write lock', async () => {
    await runUnrestricted('INSERT INTO t (a) VALUES (1), (2) RETURNING a');

    await (await connect()).exec('INSERT INTO t (a) VALUES (3)');
    await host.stop();
    await start();
    expect(await values()).toEqual([1, 2, 3]);
  });

  it('commits a transaction that has rolled back spilled pages to a savepoint', async () => {
    await runUnrestricted(
      'BEGIN',
      'INSERT INTO t (a) VALUES (1)',
      'SAVEPOINT large',
      'INSERT INTO t VALUES (2, zeroblob(5000000))',
      'ROLLBACK TO large',
      'COMMIT',
    );

    expect(await values()).toEqual([1]);
  });

  it('dumps a database that has shrunk since the last checkpoint', async () => {
    await runUnrestricted(
      'INSERT INTO t VALUES (1, NULL), (2, zeroblob(5000000))',
      'DELETE FROM t WHERE a = 2',
      'VACUUM',
    );

    const [main] = await (await connect()).dump('test');

    expect(main?.content).toHaveLength(3 * 4096);
    expect(await values()).toEqual([1]);
  });
});
