/** What an engine reports to its observer. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { SqlEngine } from './engine.js';
import { observing, type ObservedTransaction } from './observe-engine.js';
import { SqliteEngine } from './sqlite/sqlite-engine.js';
import { wrapEngine } from './wrappers.js';

let observed: ObservedTransaction[];
let engine: SqlEngine;

beforeEach(async () => {
  observed = [];
  const plain = new SqliteEngine({ file: ':memory:' });
  engine = wrapEngine(
    plain,
    observing((transaction) => observed.push(transaction)),
  );
  await engine.open();
  await engine.run('CREATE TABLE t (id INTEGER PRIMARY KEY)');
  observed = [];
});
afterEach(() => engine.close());

const kinds = () => observed.map(({ kind, outcome }) => `${kind} ${outcome}`);

it('reports single statements as reads or writes', async () => {
  await engine.run('INSERT INTO t VALUES (1)');
  expect((await engine.run('SELECT id FROM t')).rows).toEqual([[1]]);
  await expect(engine.run('INSERT INTO t VALUES (1)')).rejects.toThrow('UNIQUE');
  expect(kinds()).toEqual(['write committed', 'read committed', 'write failed']);
  expect(observed.every(({ durationMs }) => durationMs > 0)).toBe(true);
});

it('reports a transaction once, regardless of its statements', async () => {
  const connection = await engine.acquire({ write: true });
  await connection.begin('immediate');
  await connection.run('INSERT INTO t VALUES (2)');
  await connection.run('INSERT INTO t VALUES (3)');
  await connection.commit();
  await connection.release();
  expect(kinds()).toEqual(['transaction committed']);
});

it('tells a transaction that writes from one that only reads', async () => {
  const connection = await engine.acquire({ write: true });
  for (const sql of ['INSERT INTO t VALUES (4)', 'SELECT id FROM t']) {
    await connection.begin('immediate');
    await connection.run(sql);
    await connection.commit();
  }
  await connection.release();
  expect(observed.map(({ writes }) => writes)).toEqual([true, false]);
});

it('includes the wait for the write lock in the duration', async () => {
  const first = await engine.acquire({ write: true });
  await first.begin('immediate');
  const waiting = engine.acquire({ write: true });
  const before = performance.now();
  await new Promise((resolve) => {
    setImmediate(resolve);
  });
  expect(engine.stats).toMatchObject({ waitingWriters: 1, usedConnections: 1 });
  await first.rollback();
  await first.release();
  const second = await waiting;
  const waited = performance.now() - before;
  await second.begin('immediate');
  await second.commit();
  await second.release();
  expect(kinds()).toEqual(['transaction rolled-back', 'transaction committed']);
  expect(observed[1]?.durationMs).toBeGreaterThanOrEqual(waited);
});

it('reports a transaction that is rolled back by releasing its connection', async () => {
  const connection = await engine.acquire();
  await connection.run('SELECT 1');
  await connection.begin('deferred');
  await connection.release();
  expect(kinds()).toEqual(['read committed', 'transaction rolled-back']);
});

it('reports a failed BEGIN and a failed COMMIT', async () => {
  const connection = await engine.acquire();
  await connection.begin('immediate');
  await expect(connection.begin('immediate')).rejects.toThrow('in a transaction already');
  await connection.commit();
  await expect(connection.commit()).rejects.toThrow('no transaction is open');
  await connection.release();
  expect(kinds()).toEqual(['transaction failed', 'transaction committed']);
});
