/**
 * Tests that each known way to abort libdqlite (dqlite-protocol.md, "Rules") kills only the database process. The
 * application survives, and the process restarts with its data.
 */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { isDqliteError } from '../errors/index.js';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { eventually, freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { leaderOf, u64, type RawClient } from '../native/raw-client.fixture.js';
import { DqliteProcess } from './dqlite-process.js';

/** Sends a request that our client never sends. Newer versions of libdqlite may return an error instead of aborting. */
type Trigger = (client: RawClient) => Promise<unknown>;

const rows = (count: number, columns: string) =>
  `WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM r WHERE i<${count}) SELECT ${columns} FROM r`;

const TRIGGERS: readonly (readonly [string, Trigger])[] = [
  [
    'RETURNING outside a transaction',
    async (client) => {
      await client.query('INSERT INTO kept VALUES (100) RETURNING a');
      for (let round = 0; round < 10; round += 1)
        await client.exec('INSERT INTO kept VALUES (101)');
    },
  ],
  [
    'a float in a DATE column',
    async (client) => {
      await client.exec('CREATE TABLE dates (d DATE)');
      await client.exec('INSERT INTO dates VALUES (1.5)');
      await client.query('SELECT d FROM dates');
    },
  ],
  [
    'text in a BOOLEAN column',
    async (client) => {
      await client.exec('CREATE TABLE flags (f BOOLEAN)');
      await client.exec("INSERT INTO flags VALUES ('yes')");
      await client.query('SELECT f FROM flags');
    },
  ],
  [
    'PRAGMA journal_mode',
    async (client) => {
      await client.query('PRAGMA journal_mode=delete');
      await client.exec('INSERT INTO kept VALUES (102)');
    },
  ],
  [
    'PRAGMA wal_checkpoint',
    async (client) => {
      for (const mode of ['', '(FULL)', '(RESTART)', '(TRUNCATE)']) {
        await client.exec(`PRAGMA wal_checkpoint${mode}`).catch(() => undefined);
        await client.exec('INSERT INTO kept VALUES (103)');
      }
    },
  ],
  [
    'PRAGMA synchronous and a write',
    async (client) => {
      await client.exec('PRAGMA synchronous=FULL');
      await client.exec('INSERT INTO kept VALUES (105)');
    },
  ],
  [
    'a write to an attached database',
    async (client) => {
      const { address } = await client.leader();
      const other = await leaderOf([address]);
      await other.openWarm('other');
      await other.exec('CREATE TABLE t (a)');
      await client.exec("ATTACH 'other' AS o");
      await client.exec('INSERT INTO o.t VALUES (1)').finally(() => other.close());
    },
  ],
  ['DESCRIBE with an unknown format', (client) => client.send(18, u64(7))],
  [
    'two spellings of a file: name',
    async (client) => {
      const { address } = await client.leader();
      for (const name of ['file:zz', 'file:zz?mode=ro', 'file:zz']) {
        const connection = await leaderOf([address]);
        await connection.open(name).catch(() => undefined);
        await connection.exec('CREATE TABLE q (a)').catch(() => undefined);
      }
    },
  ],
  [
    'wide rows without the warm-up',
    async (client) => {
      const { address } = await client.leader();
      const columns = Array.from({ length: 500 }, (_, index) => `i+${index}`).join();
      for (let round = 0; round < 5; round += 1) {
        const cold = await leaderOf([address]);
        await cold.open('test');
        await cold.query(rows(3, columns)).finally(() => cold.close());
      }
    },
  ],
];

describe('a node that aborts', () => {
  const directory = { current: temporaryDirectory() };
  let host: DqliteProcess;
  let address: string;

  beforeEach(async () => {
    directory.current.remove();
    directory.current = temporaryDirectory();
    address = await freeAddress();
    host = new DqliteProcess();
    await host.start({
      id: BOOTSTRAP_ID,
      address,
      directory: directory.current.path,
      transport: { kind: 'tcp' },
      networkLatencyMs: 30,
    });
  });

  afterEach(async () => {
    await host.stop();
    directory.current.remove();
  });

  it.each(TRIGGERS)('%s: the node restarts with its data', async (_, trigger) => {
    const crashes: unknown[] = [];
    host.onStatus((status, reason) => status === 'restarting' && crashes.push(reason));
    const client = await leaderOf([address]);
    await client.openWarm('test');
    await client.exec('CREATE TABLE kept (a)');
    await client.exec('INSERT INTO kept VALUES (42)');
    // Either the connection closes with the node, or libdqlite is new enough to reject the request.
    await Promise.race([trigger(client), client.ended]).catch(() => undefined);
    client.close();
    await eventually('the node running', () => host.status === 'running');

    const reader = await leaderOf([address]);
    await reader.openWarm('test');
    expect(await reader.integer('SELECT count(*) FROM kept WHERE a = 42')).toBe(1n);
    await reader.exec('INSERT INTO kept VALUES (43)');
    reader.close();
    expect(crashes.every((reason) => isDqliteError(reason, 'NODE_CRASHED'))).toBe(true);
  });

  it('reports the signal that killed the process', async () => {
    const crashed = new Promise<Error | undefined>((resolve) => {
      host.onStatus((status, reason) => status === 'restarting' && resolve(reason));
    });
    const client = await leaderOf([address]);
    await client.openWarm('test');
    await client.exec('CREATE TABLE dates (d DATE)');
    await client.exec('INSERT INTO dates VALUES (1.5)');
    await client.query('SELECT d FROM dates').catch(() => undefined);

    expect((await crashed)?.message).toMatch(/signal SIGABRT/);
  });
});
