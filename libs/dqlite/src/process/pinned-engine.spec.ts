/** Tests the patches of the pinned engine that need only one node. libs/dqlite/test/faults tests the Raft patches. */
import { once } from 'node:events';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { DqliteConnection } from '../client/index.js';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { eventually, freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { RawClient } from '../native/raw-client.fixture.js';
import { dialTcp } from '../transport/dial.js';
import { timeLimit } from '../time-limit.js';
import { DqliteProcess } from './dqlite-process.js';
import { preamble } from './raft-workarounds/raft-messages.js';

const NUMBERS = 'WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)';

describe('the pinned engine', () => {
  const host = new DqliteProcess();
  const directory = temporaryDirectory();
  const connections: DqliteConnection[] = [];
  let address: string;

  async function connect(): Promise<DqliteConnection> {
    const connection = await DqliteConnection.connect({ dial: dialTcp, address });
    connections.push(connection);
    await connection.open('test');
    return connection;
  }

  async function writeWhenUnlocked(): Promise<void> {
    const writer = await connect();
    await eventually('the write lock to be free', () =>
      writer.exec('UPDATE counter SET n = n + 1').then(
        () => true,
        () => false,
      ),
    );
  }

  /** Whether a thread of the database process is running now. */
  async function isComputing(): Promise<boolean> {
    const tasks = `/proc/${host.pid}/task`;
    const states = await Promise.all(
      (await readdir(tasks)).map((task) => readFile(`${tasks}/${task}/stat`, 'utf8')),
    );
    return states.some((stat) => stat.includes(') R '));
  }

  /** Each database in memory has one anonymous file, its WAL index. */
  async function countDatabases(): Promise<number> {
    const folder = `/proc/${host.pid}/fd`;
    const targets = await Promise.all(
      (await readdir(folder)).map((fd) => readlink(`${folder}/${fd}`).catch(() => '')),
    );
    return targets.filter((target) => target.startsWith('/memfd:')).length;
  }

  async function start(): Promise<void> {
    const transport = { kind: 'tcp' } as const;
    await host.start({ id: BOOTSTRAP_ID, address, directory: directory.path, transport });
  }

  beforeAll(async () => {
    address = await freeAddress();
    await start();
    const connection = await connect();
    await connection.exec('CREATE TABLE t (a)');
    await connection.exec('CREATE TABLE counter AS SELECT 0 AS n');
  });
  afterEach(() => {
    for (const connection of connections.splice(0)) connection.close();
  });
  afterAll(async () => {
    await host.stop();
    directory.remove();
  });

  it('interrupts a read at its deadline', async () => {
    const read = (await connect()).query(`${NUMBERS} SELECT count(*) FROM n`, [], {
      deadlineMs: 300,
    });

    await expect(read).rejects.toMatchObject({ code: 'TIMEOUT' });
    await expect.poll(isComputing).toBe(false);
  });

  it('interrupts and rolls back a write when its caller aborts', async () => {
    const aborting = new AbortController();
    const endless = `${NUMBERS} INSERT INTO t SELECT i FROM n WHERE i % 1000000 = 1`;
    const other = await connect();
    const write = (await connect()).exec(endless, [], { signal: aborting.signal });
    await expect.poll(() => other.exec('DELETE FROM t').catch(({ code }) => code)).toBe('BUSY');

    aborting.abort();

    // The client cannot know whether the abort arrived before the commit.
    await expect(write).rejects.toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      cause: { code: 'ABORTED' },
    });
    await writeWhenUnlocked();
    expect((await other.query('SELECT count(*) FROM t')).rows).toEqual([[0]]);
  });

  it('serves other clients while eight endless statements run', async () => {
    const other = await connect();
    for (let i = 0; i < 8; i += 1) {
      (await connect()).query(`${NUMBERS} SELECT count(*) FROM n`).catch(() => undefined);
    }

    await expect(other.exec('UPDATE counter SET n = n + 1')).resolves.toMatchObject({
      rowsAffected: 1,
    });
  });

  it('serves readers while the loop passes between threads for writes of many durations', async () => {
    const [reader, writer] = [await connect(), await connect()];
    await writer.exec('CREATE TABLE sums (total)');
    const sizes = Array.from({ length: 60 }, (_, at) => 1 + at * 400);
    let isWriting = true;
    const counts: unknown[] = [];
    const reading = (async () => {
      // oxlint-disable-next-line no-unmodified-loop-condition
      while (isWriting) counts.push((await reader.query('SELECT count(*) FROM sums')).rows[0]?.[0]);
    })();

    for (const size of sizes) {
      await writer.exec(
        `INSERT INTO sums SELECT sum(i) FROM (${NUMBERS} SELECT i FROM n LIMIT ?)`,
        [size],
      );
    }
    isWriting = false;
    await reading;

    const { rows } = await reader.query('SELECT total FROM sums ORDER BY rowid');
    expect(rows.flat()).toEqual(sizes.map((size) => (size * (size + 1)) / 2));
    expect(counts).toEqual(counts.toSorted((a, b) => Number(a) - Number(b)));
  });

  it('releases the locks of a client that disconnects in the middle of a result', async () => {
    const leaving = await connect();
    await leaving.exec('BEGIN IMMEDIATE');
    await leaving.stream(`${NUMBERS} SELECT i, zeroblob(100000) FROM n`).next();

    leaving.close();

    await expect(writeWhenUnlocked()).resolves.toBeUndefined();
  });

  it('serves a connection that was idle while the WAL grew large', async () => {
    const [reader, idle, writer] = [await connect(), await connect(), await connect()];
    await reader.exec('BEGIN');
    await reader.query('SELECT n FROM counter');
    // Three regions of the WAL index, each of 4,096 pages.
    await writer.exec('CREATE TABLE large AS SELECT zeroblob(36000000) AS a');

    expect((await idle.query('SELECT count(*) FROM large')).rows).toEqual([[1]]);
  });

  it('accepts a Raft message of more than 500 MiB', async () => {
    const peer = await dialTcp(address, timeLimit(60_000));
    const entry = [1n, (600n << 52n) | 1n];
    const header = [1n, 64n, 0n, 0n, 0n, 0n, 1n, ...entry, 0n];
    peer.write(preamble({ id: 2n, address: '127.0.0.1:1' }));
    peer.write(Buffer.from(BigUint64Array.from(header).buffer));

    // More than the socket's buffers hold. An engine that rejects the message closes the connection instead.
    peer.write(Buffer.alloc(64 * 2 ** 20));

    await expect(once(peer, 'drain')).resolves.toEqual([]);
    peer.destroy();
  });

  it.each(['read_uncommitted', 'busy_timeout', 'locking_mode'])('reads PRAGMA %s', async (name) => {
    expect((await (await connect()).query(`PRAGMA ${name}`)).rows).toHaveLength(1);
  });

  it('stops during an endless write, and applies its log again after a restart', async () => {
    const [other, writer] = [await connect(), await connect()];
    await other.exec('UPDATE counter SET n = 42');
    const write = writer.exec(`${NUMBERS} UPDATE counter SET n = (SELECT count(*) FROM n)`);
    const failure = write.catch(({ code }) => code);
    await expect.poll(() => other.exec('DELETE FROM t').catch(({ code }) => code)).toBe('BUSY');

    await host.stop();
    await start();

    expect(await failure).toBe('OUTCOME_UNKNOWN');
    const reader = await connect();
    expect((await reader.query('SELECT n FROM counter')).rows).toEqual([[42]]);
    expect((await reader.query('PRAGMA integrity_check')).rows).toEqual([['ok']]);
  });

  it('frees a database that a Go client has deleted, when it applies the log as a follower does', async () => {
    const client = await RawClient.dial(address);
    await client.open('deleted');
    await client.exec('CREATE TABLE t (a)');
    expect(await countDatabases()).toBe(2);
    await client.exec('BEGIN IMMEDIATE; PRAGMA delete_database; COMMIT');
    client.close();

    await host.stop();
    await start();
    await writeWhenUnlocked();

    expect(await countDatabases()).toBe(1);
  });
});
