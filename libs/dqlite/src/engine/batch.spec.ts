/** `batch()` of both engines, for a write with the statements that complete it. The TypeORM contract tests the rest. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { databasesOn, ENGINES } from '../../test/typeorm-contract/engines.fixture.js';
import type { SqlEngine } from './engine.js';

const INSERT = 'INSERT INTO t (k) VALUES (?)';
const insert = (key: string) => ({ sql: INSERT, parameters: [key] });
const COUNT = { sql: 'SELECT count(*) AS n FROM t', parameters: [] };
const ONE_WRITE = { asOneWrite: true };

describe.each(ENGINES)('a batch as one write on $name', (on) => {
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
    const results = await engine.batch([insert('a'), COUNT, insert('b'), COUNT], ONE_WRITE);

    expect(results).toMatchObject([
      { lastInsertId: 1, rowsAffected: 1 },
      { rows: [[1]] },
      { lastInsertId: 2, rowsAffected: 1 },
      { rows: [[2]] },
    ]);
  });

  it('still checks an expectation', async () => {
    const statements = [{ ...insert('a'), expectAffected: 2 }, COUNT];
    await expect(engine.batch(statements, ONE_WRITE)).rejects.toMatchObject({
      code: 'UNEXPECTED_ROW_COUNT',
    });
    expect(await keys()).toEqual([]);
  });

  it.each(['batch', 'followedBy'])('is rejected as the option %s of run()', async (option) => {
    await expect(engine.run(INSERT, ['a'], { [option]: [insert('b')] })).rejects.toThrow(
      'pass the statements to batch()',
    );
    expect(await keys()).toEqual([]);
  });

  it('lets no other statement of the same transaction run in between', async () => {
    const connection = await engine.acquire({ write: true });
    try {
      await connection.begin('immediate');
      const results = await Promise.all(
        ['a', 'b', 'c'].map((key) => connection.batch([insert(key), COUNT], ONE_WRITE)),
      );
      expect(results.map(([, count]) => count?.rows[0]?.[0])).toEqual([1, 2, 3]);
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
    const statements = [insert('a'), { sql, parameters: [] }];
    await expect(engine.batch(statements, ONE_WRITE)).rejects.toMatchObject({ code });

    await engine.run(INSERT, ['later']);
    expect(await keys()).toEqual(['later']);
  });

  it("reports that an error ended the caller's transaction", async () => {
    const connection = await engine.acquire({ write: true });
    try {
      await connection.begin('immediate');
      const statements = [
        insert('a'),
        { sql: "INSERT OR ROLLBACK INTO t VALUES ('a')", parameters: [] },
      ];
      await expect(connection.batch(statements, ONE_WRITE)).rejects.toMatchObject({
        code: 'CONSTRAINT',
      });
      await expect(connection.commit()).rejects.toMatchObject({ code: 'TRANSACTION_ENDED' });
    } finally {
      await connection.release();
    }
    expect(await keys()).toEqual([]);
  });
});
