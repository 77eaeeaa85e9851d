/** Statements that follow a write atomically, on both engines. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { databasesOn, ENGINES } from '../../test/typeorm-contract/engines.fixture.js';
import type { SqlEngine } from './engine.js';

const INSERT = 'INSERT INTO t (k) VALUES (?)';
const insert = (key: string) => ({ sql: INSERT, parameters: [key] });
const COUNT = { sql: 'SELECT count(*) AS n FROM t', parameters: [] };

describe.each(ENGINES)('followedBy on $name', (on) => {
  const databases = databasesOn(on);
  let engine: SqlEngine;

  beforeEach(async () => {
    engine = databases.engine(databases.fresh());
    await engine.open();
    await engine.run('CREATE TABLE t (k UNIQUE)');
  });
  afterEach(() => engine.close());

  const keys = async () => (await engine.run('SELECT k FROM t ORDER BY k')).rows.flat();

  it('returns the result of each statement', async () => {
    const result = await engine.run(INSERT, ['a'], { followedBy: [COUNT, insert('b'), COUNT] });

    expect(result).toMatchObject({
      lastInsertId: 1,
      rowsAffected: 1,
      following: [{ rows: [[1]] }, { lastInsertId: 2, rowsAffected: 1 }, { rows: [[2]] }],
    });
  });

  it('lets no other statement of the same transaction run in between', async () => {
    const connection = await engine.acquire({ write: true });
    try {
      await connection.begin('immediate');
      const results = await Promise.all(
        ['a', 'b', 'c'].map((key) => connection.run(INSERT, [key], { followedBy: [COUNT] })),
      );
      expect(results.map(({ following }) => following?.[0]?.rows[0]?.[0])).toEqual([1, 2, 3]);
    } finally {
      await connection.release();
    }
  });

  it.each([
    ['a read', 'SELECT nothing_here FROM t', 'SQL'],
    ['a write', "INSERT INTO t VALUES ('a')", 'CONSTRAINT'],
    ['a write that ends the transaction', "INSERT OR ROLLBACK INTO t VALUES ('a')", 'CONSTRAINT'],
    ['COMMIT, which is not allowed,', 'COMMIT', 'STATEMENT_REFUSED'],
  ])('has no effect if %s fails', async (_, sql, code) => {
    const followedBy = [{ sql, parameters: [] }];
    await expect(engine.run(INSERT, ['a'], { followedBy })).rejects.toMatchObject({ code });

    await engine.run(INSERT, ['later']);
    expect(await keys()).toEqual(['later']);
  });

  it("reports that an error ended the caller's transaction", async () => {
    const connection = await engine.acquire({ write: true });
    try {
      await connection.begin('immediate');
      const followedBy = [{ sql: "INSERT OR ROLLBACK INTO t VALUES ('a')", parameters: [] }];
      await expect(connection.run(INSERT, ['a'], { followedBy })).rejects.toMatchObject({
        code: 'CONSTRAINT',
      });
      await expect(connection.commit()).rejects.toMatchObject({ code: 'TRANSACTION_ENDED' });
    } finally {
      await connection.release();
    }
    expect(await keys()).toEqual([]);
  });
});
