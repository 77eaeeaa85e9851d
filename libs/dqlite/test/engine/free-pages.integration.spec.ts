/** The engine does not write the pages that a transaction has freed. This compares it with an unpatched SQLite. */
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { SqliteEngine } from '../../src/engine/sqlite/sqlite-engine.js';
import { clientOf, numbers, open, startNode } from './nodes.fixture.js';

const SCHEMA = 'CREATE TABLE t (id INTEGER PRIMARY KEY, body TEXT)';
const CONTENTS = 'SELECT id, body FROM t';

/** From many rows in a page to several overflow pages for a row. */
const body = fc
  .tuple(fc.constantFrom(20, 900, 3_500, 13_000), fc.constantFrom(...'abcdef'))
  .map(([length, letter]) => `printf('%.${length}c', '${letter}')`);
const someRows = fc
  .tuple(fc.integer({ min: 1, max: 4 }), fc.nat(3))
  .map(([n, rest]) => `id / 8 % ${n} = ${rest % n}`);
const change = fc.oneof(
  fc
    .tuple(fc.integer({ min: 1, max: 200 }), body)
    .map(([rows, text]) => `${numbers(rows)} INSERT INTO t (body) SELECT i || ${text} FROM n`),
  fc.tuple(body, someRows).map(([text, rows]) => `UPDATE t SET body = id || ${text} WHERE ${rows}`),
  someRows.map((rows) => `DELETE FROM t WHERE ${rows}`),
  fc.constantFrom('CREATE INDEX IF NOT EXISTS i ON t (body)', 'DROP INDEX IF EXISTS i'),
);
const step = fc.oneof(
  { weight: 3, arbitrary: change.map((sql) => [sql]) },
  fc
    .array(change, { minLength: 1, maxLength: 3 })
    .map((sql) => ['SAVEPOINT s', ...sql, 'ROLLBACK TO s', 'RELEASE s']),
);
const transaction = fc.record({
  steps: fc.array(step, { minLength: 1, maxLength: 4 }),
  // With a small cache, SQLite writes changed pages before the commit.
  cachePages: fc.constantFrom(10, 2_000),
  end: fc.constantFrom('COMMIT', 'COMMIT', 'COMMIT', 'ROLLBACK'),
});

it('keeps the same rows as SQLite while pages are freed and reused', async () => {
  const sqlite = new SqliteEngine({ file: ':memory:' });
  await sqlite.open();
  onTestFinished(() => sqlite.close());
  const reference = await sqlite.acquire({ write: true });
  onTestFinished(() => reference.release());
  const node = await startNode();
  const [writer, reader] = [await open(node), clientOf([node])];
  await reference.run(SCHEMA);
  await writer.exec(SCHEMA);
  const expectSameRows = async () => {
    const { rows } = await reference.run(CONTENTS);
    expect((await reader.query(CONTENTS)).rows).toEqual(rows);
    expect((await reader.query('PRAGMA integrity_check')).rows).toEqual([['ok']]);
  };

  for (const { steps, cachePages, end } of await fc.sample(transaction, {
    seed: 1,
    numRuns: 300,
  })) {
    await writer.exec(`PRAGMA cache_size = ${cachePages}`);
    await Promise.all([reference.begin('immediate'), writer.exec('BEGIN IMMEDIATE')]);
    for (const sql of steps.flat()) await Promise.all([reference.run(sql), writer.exec(sql)]);
    await Promise.all([
      end === 'COMMIT' ? reference.commit() : reference.rollback(),
      writer.exec(end),
    ]);
    await expectSameRows();
  }
  await node.host.stop();
  await node.start();

  await expectSameRows();
  expect(node.crashes).toEqual([]);
});
