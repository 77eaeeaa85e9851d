import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { describeError } from '../../errors/error-mapping.js';
import { ENGINES, type OpenDatabase } from '../engine/engines.fixture.js';
import { limits } from './sql-batch.fixture.js';
import { previewSqlBatch } from './sql-preview.js';

const ENDLESS = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)';

describe.each(ENGINES)('previews on $name', (engineCase) => {
  let database: OpenDatabase;
  beforeAll(async () => {
    database = await engineCase.open();
    await database.engine.run('CREATE TABLE t (name TEXT UNIQUE, at DATETIME, flag BOOLEAN)');
  });
  afterAll(() => database.close());
  beforeEach(async () => {
    await database.engine.run('DELETE FROM t');
    await database.engine.run(`INSERT INTO t VALUES ('a', 1.5, NULL)`);
  });

  async function run(query: string, options = {}) {
    const signal = AbortSignal.timeout(60_000);
    return (await previewSqlBatch(database.engine, query, { signal, limits, ...options })).results;
  }
  const failureOf = (query: string, options = {}) =>
    run(query, options).then(() => undefined, describeError);
  const names = async () => (await database.engine.run('SELECT name FROM t')).rows.flat();

  it('keep the storage class of every value', async () => {
    const [result] = await run(
      `SELECT NULL AS a, '' AS b, -9223372036854775808 AS c, 2.0 AS d, 0.1 + 0.2 AS e, -1e999 AS f,
         X'' AS g, X'00FF' AS h, 'a' || char(0) || ':é' AS i, at, flag FROM t`,
    );

    expect(result.rows[0]).toEqual([
      null,
      { type: 'text', value: '', bytes: 0, truncated: false },
      { type: 'integer', value: '-9223372036854775808' },
      { type: 'real', value: '2.0' },
      { type: 'real', value: '0.30000000000000004' },
      { type: 'real', value: '-Inf' },
      { type: 'blob', value: '', bytes: 0, truncated: false },
      { type: 'blob', value: '00ff', bytes: 2, truncated: false },
      { type: 'text', value: 'a\0:é', bytes: 5, truncated: false },
      { type: 'real', value: '1.5' },
      null,
    ]);
  });

  it('truncate text at a character boundary', async () => {
    const [result] = await run(`SELECT replace(hex(zeroblob(1000)), '00', '€')`);

    expect(result.rows).toEqual([
      [{ type: 'text', value: '€'.repeat(682), bytes: 3000, truncated: true }],
    ]);
  });

  it('stop an endless query at the row limit, and keep its order', async () => {
    const [endless, ordered] = await run(
      `${ENDLESS} SELECT i FROM n; SELECT column1 FROM (VALUES (1), (3), (2)) ORDER BY 1 DESC -- end`,
    );

    expect(endless).toMatchObject({ truncated: true, rows: { length: 500 } });
    expect(ordered.rows.flat().map(({ value }) => value)).toEqual(['3', '2', '1']);
    expect(ordered.truncated).toBe(false);
  });

  it('limit the size of all results together', async () => {
    const results = await run(`${ENDLESS} SELECT zeroblob(9999) FROM n;`.repeat(3));

    expect(JSON.stringify(results).length).toBeLessThan(4_100_000);
    expect(results[2]).toMatchObject({ truncated: true, rows: [] });
  });

  it('have fewer rows if they are wide', async () => {
    const list = Array.from({ length: 200 }, (_, at) => `i AS a${at}`).join();
    const [result] = await run(`${ENDLESS} SELECT ${list} FROM n`);

    expect(result).toMatchObject({ columns: { length: 200 }, rows: { length: 25 } });
  });

  it('have the columns of an empty result, and of duplicate names', async () => {
    const [empty, twice] = await run(
      `SELECT name AS "a ""b""?" FROM t WHERE 0; SELECT 1 AS x, 2 AS x`,
    );

    expect(empty).toMatchObject({ columns: ['a "b"?'], rows: [] });
    expect(twice).toMatchObject({
      columns: ['x', 'x'],
      rows: [[{ value: '1' }, { value: '2' }]],
    });
  });

  it('have many columns of one name', async () => {
    const tables = Array.from({ length: 7 }, (_, at) => `t${at}`);
    const list = tables.map((table) => `${table}.name`).join();
    const from = tables.map((table) => `t AS ${table}`).join();
    const results = await run(
      `SELECT ${list} FROM ${from}; SELECT ${list} FROM ${from} ORDER BY 1 LIMIT 1;
       UPDATE t SET at = 2 RETURNING ${tables.map(() => 'name').join()}`,
    );

    const expected = {
      columns: tables.map(() => 'name'),
      rows: [tables.map(() => ({ value: 'a' }))],
    };
    expect(results).toMatchObject([expected, expected, expected]);
  });

  it.each([
    'UPDATE exact SET r = r',
    'INSERT INTO exact SELECT * FROM exact LIMIT 1',
    "INSERT INTO exact VALUES (3, 2, 3.0, CAST(X'610062' AS TEXT), 1e300)",
    'DELETE FROM exact',
  ])('return the stored values of %s', async (write) => {
    await run(`DROP TABLE IF EXISTS exact; CREATE TABLE exact (r REAL, n NUMERIC, a, t TEXT, d DOUBLE);
      INSERT INTO exact VALUES (3, 2, 3.0, 'a' || char(0) || 'b', 1e300)`);
    const list = '*, r, r AS x, +r, coalesce(r, 0), r + 1, n';

    const [selected, returned] = await run(`SELECT ${list} FROM exact; ${write} RETURNING ${list}`);

    expect(returned.rows).toEqual(selected.rows);
    expect(returned.columns).toEqual(selected.columns);
  });

  it('evaluate a returned expression once', async () => {
    const value = `CASE WHEN random() > 0 THEN 1 ELSE 'a' END`;
    const [{ rows }] = await run(
      `${ENDLESS} INSERT INTO t (at) SELECT i FROM n LIMIT 50 RETURNING ${value}`,
    );

    for (const [cell] of rows) expect(cell.value).toBe(cell.type === 'text' ? 'a' : '1');
  });

  it('have the rows of PRAGMA, EXPLAIN and RETURNING', async () => {
    const results = await run(
      `PRAGMA foreign_keys; EXPLAIN SELECT 1; UPDATE t SET name = 'b' RETURNING name, at; DELETE FROM t`,
    );

    expect(results).toMatchObject([
      { rows: [[{ type: 'integer', value: '1' }]] },
      { columns: expect.arrayContaining(['opcode']) },
      { rows: [[{ value: 'b' }, { type: 'real', value: '1.5' }]], rows_affected: 1 },
      { sql: 'DELETE FROM t', columns: null, rows_affected: 1, duration_ms: expect.any(Number) },
    ]);
  });

  it.each([
    ['SELECT * FROM', /query: incomplete input \(statement 1 of 1\)$/],
    ['SELECT 1) UNION SELECT (2', /near "\)": syntax error/],
    ['-- nothing', /no statement/],
    ['SELECT 1;'.repeat(101), /limit is 100/],
    ['VACUUM', /VACUUM was not sent/],
  ])('reject %.30s', async (query, text) => {
    expect(await failureOf(query, { readOnly: true })).toMatchObject({
      status: 400,
      text: expect.stringMatching(text),
    });
  });

  it('keep the rows that refer to a table that is rebuilt in one transaction', async () => {
    await run(`CREATE TABLE p (id PRIMARY KEY); CREATE TABLE c (p REFERENCES p ON DELETE CASCADE);
      INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)`);
    const rebuild = `PRAGMA foreign_keys = OFF; CREATE TABLE q (id PRIMARY KEY); INSERT INTO q SELECT * FROM p;
      DROP TABLE p; ALTER TABLE q RENAME TO p; SELECT * FROM c`;

    const unconfirmed = await failureOf(rebuild, { transaction: true, readOnly: true });
    expect(unconfirmed).toMatchObject({ reason: 'QUERY_WRITES' });
    expect((await run(rebuild, { transaction: true })).at(-1).rows).toHaveLength(1);
  });

  it('say whether earlier statements were committed', async () => {
    const query = `INSERT INTO t (name) VALUES ('b') RETURNING name; SELECT broken`;

    expect((await failureOf(query, { transaction: true })).text).toMatch(/\(statement 2 of 2\)$/);
    expect(await names()).toEqual(['a']);
    expect((await failureOf(query)).text).toMatch(/Statement 1 was committed. Statement 2 failed$/);
    expect(await names()).toEqual(['a', 'b']);
  });

  it('name what OR FAIL has kept, and what ROLLBACK TO has undone', async () => {
    const kept = await failureOf(`INSERT OR FAIL INTO t (name) VALUES ('b'), ('a')`);
    const undone = await failureOf(
      'SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; RELEASE s; SELECT broken',
    );

    expect(kept.text).toContain('Statement 1 failed, but has kept the rows');
    expect(undone.text).toContain('were committed, except for what the script rolled back');
    expect(await names()).toEqual(['a', 'b']);
  });

  it.each([
    ['CHECK', 'VALUES (1, NULL), (-1, NULL)', 1],
    ['NOT NULL', 'VALUES (1, NULL), (NULL, NULL)', 1],
    ['FOREIGN KEY', 'VALUES (1, NULL), (2, 9)', 0],
    ['UNIQUE', 'VALUES (1, NULL), (1, NULL) RETURNING n', 0],
  ])('say whether OR FAIL has kept rows after a %s error: %s', async (error, values, kept) => {
    await run(`DROP TABLE IF EXISTS checked;
      CREATE TABLE checked (n INT NOT NULL UNIQUE CHECK (n > 0), parent INT REFERENCES checked (n))`);

    const { text } = await failureOf(`INSERT OR FAIL INTO checked ${values}`);

    expect(text).toContain(error);
    expect((await database.engine.run('SELECT n FROM checked')).rows).toHaveLength(kept);
    expect(text.includes('has kept the rows')).toBe(kept > 0);
  });

  it('do not count the statements of an open transaction as committed', async () => {
    const insert = (name: string) => `INSERT INTO t (name) VALUES ('${name}');`;
    const query = `${insert('b')} BEGIN; ${insert('c')} ${insert('a')} ${insert('d')} COMMIT`;

    expect(await failureOf(query)).toMatchObject({
      status: 409,
      text: expect.stringContaining(
        'Statement 1 was committed. Statements 2 to 3 were rolled back. Statement 4 failed. Statements 5 to 6 did not run',
      ),
    });
    expect(await names()).toEqual(['a', 'b']);
  });

  it.each([
    'DELETE FROM t',
    'SELECT 1; WITH x AS (SELECT 1) DELETE FROM t RETURNING name',
    'BEGIN; COMMIT; DROP TABLE t',
    'BEGIN IMMEDIATE; DELETE FROM t; COMMIT',
    'PRAGMA user_version = 7',
    'PRAGMA query_only = 0; DELETE FROM t',
    'EXPLAIN PRAGMA query_only = 0; DELETE FROM t',
    'PRAGMA soft_heap_limit = 1',
    'ANALYZE',
  ])('reject a write in read-only mode: %s', async (query) => {
    expect(await failureOf(query, { readOnly: true })).toMatchObject({ reason: 'QUERY_WRITES' });
    expect(await names()).toEqual(['a']);
  });

  it('allow reads in read-only mode, and leave no read-only connection behind', async () => {
    const results = await run(`BEGIN; SELECT 'DELETE FROM t'; PRAGMA table_info(t); COMMIT`, {
      readOnly: true,
    });
    expect(results.map(({ rows }) => rows.length)).toEqual([0, 1, 3, 0]);

    await run('DELETE FROM t');
    expect(await names()).toEqual([]);
  });
});
