/** Tests how the leader judges a transaction by its pages (docs/internals/memory.md). */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { isMemoryShortage, rejectedGrowth } from '../../src/client/connection/server-failure.js';
import type { DqliteClient } from '../../src/client/index.js';
import { timeLimit } from '../../src/time-limit.js';
import {
  addVoter,
  clientOf,
  numbers,
  open,
  openUnrestricted,
  startNode,
  type TestNode,
} from './nodes.fixture.js';
import { CREATE, fill, MIB, valueOf, WAIT } from './stored-files.fixture.js';

const PAGE = 'randomblob(4000)';
const insert = (rows: number) => `${numbers(rows)} INSERT INTO t (body) SELECT ${PAGE} FROM n`;
const isFull = (error: unknown) => rejectedGrowth(error) !== undefined;

const setMemory = ({ host }: TestNode, usable: number, allocatable = 0) =>
  host.storage.setMemory(usable * MIB, timeLimit(WAIT.timeout), allocatable * MIB);

const sizeInMib = async (client: DqliteClient) =>
  (Number(await valueOf(client, 'PRAGMA page_count')) * 4096) / MIB;

function residentMib({ host }: TestNode, field = 'VmRSS'): number {
  const status = readFileSync(`/proc/${host.pid}/status`, 'utf8');
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024;
}

async function untilFull(write: () => Promise<unknown>): Promise<void> {
  const repeat = async () => {
    for (let count = 0; count < 1000; count += 1) await write();
  };
  await expect(repeat()).rejects.toSatisfy(isFull);
}

/** A node with 20 MiB of memory, whose database has reached the limit of 8 MiB for new rows. */
async function fullNode(schema: readonly string[] = []) {
  const node = await startNode({ reservedTables: ['Tokens'] });
  const client = clientOf([node], { groupCommit: true });
  for (const sql of [CREATE, 'CREATE TABLE tokens (body)', ...schema]) await client.exec(sql);
  await setMemory(node, 20);
  await untilFull(() => client.exec(insert(24)));
  return { node, client };
}

describe('a full database', () => {
  it('rejects every insert that adds a page, and accepts those that add none', async () => {
    const { client } = await fullNode([
      'CREATE TABLE pairs (key PRIMARY KEY, body) WITHOUT ROWID',
      'CREATE VIEW v AS SELECT body FROM t',
      'CREATE TRIGGER v_insert INSTEAD OF INSERT ON v BEGIN INSERT INTO tokens VALUES (new.body); END',
    ]);
    const size = await sizeInMib(client);

    for (const sql of [
      `INSERT INTO t (body) VALUES (${PAGE})`,
      `/* text */ REPLACE INTO "T" (body) VALUES (${PAGE})`,
      'INSERT INTO pairs VALUES (1, randomblob(9000))',
      'INSERT INTO v VALUES (randomblob(9000))',
    ]) {
      await expect(client.exec(sql), sql).rejects.toSatisfy(isFull);
    }
    await expect(client.query(`${insert(1)} RETURNING id`)).rejects.toSatisfy(isFull);
    await client.exec(`INSERT OR IGNORE INTO t VALUES (1, ${PAGE})`);
    await client.exec(`INSERT INTO t VALUES (1, ${PAGE}) ON CONFLICT DO UPDATE SET body = 1`);
    await client.exec('INSERT INTO pairs VALUES (1, 1)');
    await client.transaction(async (tx) => {
      await tx.exec('DELETE FROM t WHERE id <= 100');
      await tx.exec(insert(50));
    });

    expect(size).toBeCloseTo(8, 0);
    expect(await sizeInMib(client)).toBe(size);
  });

  it('accepts updates until a restart would not fit, and then still deletes and reserved tables', async () => {
    const { client } = await fullNode([
      'CREATE TABLE history (body)',
      `CREATE TRIGGER updated AFTER UPDATE ON t BEGIN INSERT INTO history VALUES (${PAGE}); END`,
      'CREATE TRIGGER deleted AFTER DELETE ON t BEGIN INSERT INTO history VALUES (randomblob(20000)); END',
    ]);

    await untilFull(() => client.exec('UPDATE t SET body = body WHERE id <= 20'));

    expect(await sizeInMib(client)).toBeCloseTo(10, 0);
    await client.exec('UPDATE history SET body = randomblob(length(body)) WHERE rowid = 1');
    await client.exec('INSERT INTO tokens VALUES (randomblob(20000))');
    await client.exec('CREATE TABLE created_on_demand (id)');
    await client.exec('DELETE FROM t WHERE id = 1');
    await expect(client.exec('INSERT INTO tokens VALUES (randomblob(900000))')).rejects.toSatisfy(
      isFull,
    );
    await expect(client.exec('CREATE INDEX bodies ON t (body) WHERE id < 500')).rejects.toSatisfy(
      isFull,
    );
  });

  it('accepts a large delete whose trigger adds pages', async () => {
    const { node, client } = await fullNode([
      'CREATE TABLE small (id INTEGER PRIMARY KEY, body)',
      `${numbers(30_000)} INSERT INTO small (body) SELECT randomblob(100) FROM n`,
      'CREATE TABLE history (body)',
      'CREATE TRIGGER deleted AFTER DELETE ON small BEGIN INSERT INTO history VALUES (randomblob(30)); END',
    ]);
    await setMemory(node, 12);
    const size = await sizeInMib(client);

    await client.exec('DELETE FROM small WHERE id % 3 = 0');

    expect(await sizeInMib(client)).toBeGreaterThan(size + 0.2);
  });

  it('rejects only the writes that add pages, of those that share a commit', async () => {
    const { node, client } = await fullNode();
    const other = clientOf([node]);
    const writes = Array.from({ length: 90 }, (_, at) => {
      const sql = at % 3 === 0 ? insert(1) : `UPDATE t SET body = ${at} WHERE id = ${at}`;
      return at % 2 === 0
        ? client.exec(sql)
        : other.transaction((tx) => tx.exec(sql), { sharedCommit: true });
    });

    const outcomes = await Promise.allSettled(writes);

    // The updates free pages, so only the first inserts must fail.
    const errors = outcomes.flatMap((it, at) =>
      it.status === 'rejected' ? [[at, it.reason]] : [],
    );
    expect(errors.length).toBeGreaterThan(0);
    for (const [at, error] of errors) expect([at % 3, isFull(error)]).toEqual([0, true]);
    expect(await valueOf(client, "SELECT count(*) FROM t WHERE typeof(body) = 'integer'")).toBe(60);
    expect(await valueOf(client, 'PRAGMA integrity_check')).toBe('ok');
  });

  it('keeps the connection, without the rejected schema', async () => {
    const { node } = await fullNode();
    const connection = await open(node);

    await connection.exec('BEGIN IMMEDIATE');
    await connection.exec('CREATE TABLE copy AS SELECT * FROM t LIMIT 1000');
    await expect(connection.exec('COMMIT')).rejects.toSatisfy(isFull);
    await connection.exec('ROLLBACK');

    await expect(connection.query('SELECT * FROM copy')).rejects.toThrow('no such table');
    await connection.exec('CREATE TABLE other (id)');
    expect((await connection.query('PRAGMA integrity_check')).rows).toEqual([['ok']]);
  });

  it('also rejects the rows of a client without our checks', async () => {
    const { node } = await fullNode();

    await expect((await openUnrestricted(node)).exec(insert(1))).rejects.toThrow('MiB of memory');
  });
});

describe('a growing transaction', () => {
  it.each([
    ['one statement', 1, `${numbers(400)} INSERT INTO t (body) SELECT zeroblob(1000000) FROM n`],
    ['large rows', 1, `${numbers(30)} INSERT INTO t (body) SELECT zeroblob(15000000) FROM n`],
    ['short statements', 400, 'INSERT INTO t (body) VALUES (zeroblob(1000000))'],
  ])('of %s is stopped in the cache, and its memory is released', async (_, count, sql) => {
    const node = await startNode();
    const client = clientOf([node]);
    await client.exec(CREATE);
    await setMemory(node, 80, 100);
    const baseline = residentMib(node);

    const load = client.transaction(async (tx) => {
      for (let i = 0; i < count; i += 1) await tx.exec(sql);
    });

    await expect(load).rejects.toSatisfy(isMemoryShortage);
    expect(residentMib(node, 'VmHWM') - baseline).toBeLessThan(140);
    await expect.poll(() => residentMib(node) - baseline, WAIT).toBeLessThan(30);
    expect(await valueOf(client, 'SELECT count(*) FROM t')).toBe(0);
  });

  it.each([
    ['one row', 'INSERT INTO t (body) VALUES (randomblob(90000000))'],
    ['one row that it returns', 'INSERT INTO t (body) VALUES (randomblob(90000000)) RETURNING id'],
    ['one sort', 'CREATE INDEX padded ON t (zeroblob(15000000) || id)'],
  ])('is stopped within %s', async (_, sql) => {
    const node = await startNode();
    const client = clientOf([node]);
    await client.exec(CREATE);
    await client.exec(insert(16));
    await setMemory(node, 80, 100);
    const baseline = residentMib(node);

    const write = sql.includes('RETURNING') ? client.query(sql) : client.exec(sql);

    await expect(write).rejects.toSatisfy(isMemoryShortage);
    expect(residentMib(node, 'VmHWM') - baseline).toBeLessThan(140);
    await client.exec(insert(1));
    expect(await valueOf(client, 'SELECT count(*) FROM t')).toBe(17);
  });

  it('commits nothing if its caller ignores the rejection of one statement', async () => {
    const node = await startNode();
    const connection = await open(node);
    await connection.exec('CREATE TABLE t (body NOT NULL)');
    await setMemory(node, 80, 100);
    await connection.exec('BEGIN IMMEDIATE');
    await connection.exec(insert(1));

    await expect(connection.exec(insert(100_000))).rejects.toSatisfy(isMemoryShortage);

    await expect(connection.exec('COMMIT')).rejects.toThrow('was lost');
    expect(await valueOf(clientOf([node]), 'SELECT count(*) FROM t')).toBe(0);
  });

  it('releases its memory after a rollback', async () => {
    const node = await startNode();
    const connection = await open(node);
    await connection.exec(CREATE);
    const baseline = residentMib(node);

    for (const sql of ['BEGIN IMMEDIATE', insert(30_000), 'ROLLBACK']) await connection.exec(sql);

    await expect.poll(() => residentMib(node) - baseline, WAIT).toBeLessThan(30);
  });

  it('is not limited by the memory of an offline node', async () => {
    const leader = await startNode();
    const [, small] = [await addVoter(leader, { id: 2n }), await addVoter(leader, { id: 3n })];
    const client = clientOf([leader]);
    await client.exec(CREATE);
    await fill(client, 12, 4000);
    await setMemory(small, 16);
    const rewrite = () =>
      client.exec(`UPDATE t SET body = ${PAGE}`).then(() => false, isMemoryShortage);
    await expect.poll(rewrite, WAIT).toBe(true);

    await small.host.stop();

    await expect.poll(rewrite, { ...WAIT, interval: 500 }).toBe(false);
  });
});
