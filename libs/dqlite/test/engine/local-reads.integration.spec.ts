/** Tests the engine's read-only copies, without the client's checks. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Deadline } from '../../src/client/deadline.js';
import type { DqliteConnection } from '../../src/client/index.js';
import {
  addVoter,
  clientOf,
  connect,
  numbers,
  open,
  openUnrestricted,
  startNode,
  type TestNode,
} from './nodes.fixture.js';

const ABORTED = { code: 'LOCAL_READ_ABORTED' };
const CONTENTS = 'SELECT id, length(data), hex(substr(data, 1, 4)), hex(substr(data, -4)) FROM t';
/** The engine checkpoints at this size of the WAL. */
const CHECKPOINT_PAGES = 1000;

/** Each row takes a page. */
const insert = (rows: number) =>
  `${numbers(rows)} INSERT INTO t (data) SELECT randomblob(3500) FROM n`;

async function startPair(options: Parameters<typeof startNode>[0] = {}) {
  const leader = await startNode(options);
  const follower = await startNode({ ...options, id: 2n });
  const writer = await open(leader);
  writer.enablePositions();
  await writer.add(follower.id, follower.address);
  await writer.assign(follower.id, 'stand-by');
  await writer.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, data)');
  return { leader, follower, writer };
}

async function catchUp(reader: DqliteConnection, { position }: DqliteConnection): Promise<void> {
  const index = () => reader.applyUpTo(position, new Deadline()).then(() => reader.position?.index);
  await expect.poll(index, { interval: 5 }).toBeGreaterThanOrEqual(position.index);
}

/** It caches almost no pages, so that every statement reads them from the engine. */
async function openCopy(node: TestNode, writer: DqliteConnection): Promise<DqliteConnection> {
  const reader = await connect(node);
  await catchUp(reader, writer);
  await reader.openLocal('test', {});
  await reader.exec('PRAGMA cache_size = 10');
  return reader;
}

async function beginSnapshot(reader: DqliteConnection): Promise<void> {
  await reader.exec('BEGIN');
  await reader.query('SELECT count(name) FROM sqlite_schema');
}

describe('a local copy', () => {
  it('keeps what the leader had when the read began, through entries and checkpoints', async () => {
    const { leader, follower, writer } = await startPair();
    await writer.identifyEngine({});
    const readers = await Promise.all(
      [leader, leader, follower, follower].map((node) => openCopy(node, writer)),
    );
    const expected = new Map<DqliteConnection, unknown>();
    await Promise.all(readers.map(beginSnapshot));
    const change = fc.oneof(
      fc.integer({ min: 1, max: 700 }).map(insert),
      fc
        .integer({ min: 1, max: 30 })
        .map((n) => `UPDATE t SET data = randomblob(${n * 200}) WHERE id % ${n} = 0`),
      fc.integer({ min: 1, max: 3 }).map((n) => `DELETE FROM t WHERE id % ${n} = 0`),
      fc.constantFrom('CREATE INDEX IF NOT EXISTS i ON t (length(data))', 'DROP INDEX IF EXISTS i'),
    );
    const begin = fc.constantFrom('BEGIN IMMEDIATE', 'BEGIN IMMEDIATE TRANSACTION shared');
    const steps = fc.tuple(begin, change, fc.nat(readers.length - 1));

    for (const [start, sql, at] of await fc.sample(steps, { seed: 1, numRuns: 200 })) {
      const reader = readers[at];
      expect((await reader.query(CONTENTS)).rows).toEqual(expected.get(reader) ?? []);
      expect((await reader.query('PRAGMA integrity_check')).rows).toEqual([['ok']]);
      await reader.exec('COMMIT');
      expected.set(reader, (await writer.query(CONTENTS)).rows);
      await writer.exec(start);
      await writer.exec(sql);
      await catchUp(reader, writer);
      await beginSnapshot(reader);
      await writer.exec('COMMIT');
      const { rows } = await writer.query('PRAGMA microcluster_wal_pages');
      expect(Number(rows[0]?.[0])).toBeLessThan(CHECKPOINT_PAGES);
    }
    expect([...leader.crashes, ...follower.crashes]).toEqual([]);
  });

  it('keeps its snapshot when the database shrinks', async () => {
    const { leader, follower, writer } = await startPair();
    await writer.exec(insert(3000));
    const { rows } = await writer.query(CONTENTS);
    const reader = await openCopy(follower, writer);
    await beginSnapshot(reader);

    await writer.exec('DELETE FROM t WHERE id > 1500');
    await (await openUnrestricted(leader)).exec('VACUUM');
    expect(Number((await writer.query('PRAGMA page_count')).rows[0]?.[0])).toBeLessThan(2000);
    await catchUp(reader, writer);

    expect((await reader.query(CONTENTS)).rows).toEqual(rows);
    await reader.exec('COMMIT');
    expect((await reader.query(CONTENTS)).rows).toEqual(rows.slice(0, 1500));
  });

  it.each([
    CONTENTS,
    // SQLite reports a page that it cannot read as damage, in the rows of these statements.
    'SELECT quick_check FROM pragma_quick_check',
    'PRAGMA integrity_check',
  ])('aborts a read whose snapshot would need more than 32 MiB: %s', async (sql) => {
    const { follower, writer } = await startPair();
    await writer.exec(insert(9000));
    const reader = await openCopy(follower, writer);
    await beginSnapshot(reader);

    await writer.exec('UPDATE t SET data = randomblob(3500)');
    await catchUp(reader, writer);

    await expect(reader.query(sql)).rejects.toMatchObject(ABORTED);
  });

  it('names the columns of a result by the schema of its snapshot', async () => {
    const { follower, writer } = await startPair();
    const reader = await openCopy(follower, writer);
    await reader.query(CONTENTS);

    await writer.exec('ALTER TABLE t ADD note');
    await catchUp(reader, writer);

    expect((await reader.query('SELECT "note" FROM t')).columns).toEqual(['note']);
  });

  it('aborts the reads for which one checkpoint would copy more than 128 MiB', async () => {
    const { leader, writer } = await startPair();
    await writer.exec(insert(7000));
    const readers = await Promise.all(Array.from({ length: 6 }, () => openCopy(leader, writer)));
    await Promise.all(readers.map(beginSnapshot));

    await writer.exec('UPDATE t SET data = randomblob(3500)');

    const results = await Promise.allSettled(readers.map((reader) => reader.query(CONTENTS)));
    expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([
      { reason: ABORTED },
      { reason: ABORTED },
    ]);
  });

  it('installs a snapshot from the leader despite an open read, an unread result and a running statement', async () => {
    const { follower, writer } = await startPair({ snapshot: { threshold: 64, trailing: 64 } });
    await writer.exec(insert(300));
    const copy = () => openCopy(follower, writer);
    const [reader, idle, unread, running] = await Promise.all([copy(), copy(), copy(), copy()]);
    await beginSnapshot(reader);
    await idle.query(CONTENTS);
    await unread.stream('SELECT a.id FROM t a, t b, t c').next();
    const endless = running
      .query('SELECT sum(a.id + b.id + c.id + d.id) FROM t a, t b, t c, t d')
      .catch((error: unknown) => error);

    await writer.assign(follower.id, 'spare');
    for (let i = 0; i < 400; i++) await writer.exec(insert(1));
    await writer.assign(follower.id, 'stand-by');
    await catchUp(idle, writer);

    expect((await idle.query(CONTENTS)).rows).toEqual((await writer.query(CONTENTS)).rows);
    await expect(reader.query(CONTENTS)).rejects.toMatchObject(ABORTED);
    expect(await endless).toMatchObject(ABORTED);
    expect(follower.crashes).toEqual([]);
  });

  it('cannot write, or keep others from writing', async () => {
    const { leader, follower, writer } = await startPair();
    await writer.exec('CREATE VIRTUAL TABLE docs USING fts4(body)');
    for (const word of ['a', 'b']) await writer.exec('INSERT INTO docs VALUES (?)', [word]);

    for (const node of [leader, follower]) {
      const reader = await openCopy(node, writer);
      await reader.exec('BEGIN IMMEDIATE');
      for (const sql of [
        insert(1),
        'DROP TABLE t',
        'PRAGMA user_version = 1',
        'SELECT optimize(docs) FROM docs',
      ]) {
        await expect(reader.query(sql)).rejects.toThrow('readonly');
      }
      await writer.exec(insert(1));
    }
    expect((await (await openCopy(follower, writer)).query(CONTENTS)).rows).toHaveLength(2);
  });

  it('sorts more data than fits in its cache', async () => {
    const { follower, writer } = await startPair();
    await writer.exec(insert(2000));
    const sorted = 'SELECT id FROM t ORDER BY data';

    expect(await (await openCopy(follower, writer)).query(sorted)).toEqual(
      await writer.query(sorted),
    );
  });

  it('does not create a database', async () => {
    const { follower, writer } = await startPair();
    const reader = await connect(follower);
    await catchUp(reader, writer);

    await expect(reader.openLocal('other', {})).rejects.toThrow('no local copy');
  });

  it('survives the loss of leadership, and never shows a write that lacks a quorum', async () => {
    const leader = await startNode({ networkLatencyMs: 100 });
    const second = await addVoter(leader, { id: 2n, networkLatencyMs: 100 });
    const writer = await open(leader);
    writer.enablePositions();
    await writer.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, data)');
    const reader = await openCopy(leader, writer);
    await second.host.stop();

    let outcome: unknown;
    const options = { sharedCommit: true, rerun: false, deadlineMs: 10_000 };
    void clientOf([leader])
      .transaction((lease) => lease.exec(insert(1)), options)
      .catch((error: unknown) => (outcome = error));
    const seen: unknown[] = [];
    await expect
      .poll(async () => seen.push(...(await reader.query(CONTENTS)).rows) || outcome)
      .toBeDefined();

    expect([...seen, ...(await reader.query(CONTENTS)).rows]).toEqual([]);
    expect(reader.position?.isLeader).toBe(false);
  });

  it('applies entries without a leader only if it has the reported one', async () => {
    const { leader, follower, writer } = await startPair();
    await writer.exec(insert(1));
    await openCopy(follower, writer);
    const committed = writer.position;
    await Promise.all([leader.host.stop(), follower.host.stop()]);
    await follower.start();
    const reader = await connect(follower);

    for (const wrong of [
      { entryTerm: 0 },
      { entryTerm: committed.entryTerm + 1 },
      { index: committed.index + 1 },
    ]) {
      await reader.applyUpTo({ ...committed, ...wrong }, new Deadline());
      expect(reader.position?.index).toBeLessThan(committed.index);
    }
    await reader.applyUpTo(committed, new Deadline());

    expect(reader.position?.index).toBe(committed.index);
  });
});
