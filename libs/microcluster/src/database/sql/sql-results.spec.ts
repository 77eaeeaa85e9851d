import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ENGINES, type OpenDatabase } from '../engine/engines.fixture.js';
import { ResultLimits } from './result-limits.js';
import { limits, runSqlBatch, runSqlStream } from './sql-batch.fixture.js';
import { previewSqlBatch } from './sql-preview.js';
import { jsonCell, writeSqlStream } from './sql-results.js';

const { signal } = new AbortController();
const ENDLESS = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)';

describe.each(ENGINES)('results on $name', ({ name, open }) => {
  let database: OpenDatabase;
  beforeAll(async () => {
    database = await open();
    await database.engine.run(
      'CREATE TABLE t (id INTEGER PRIMARY KEY, v, at DATETIME, flag BOOLEAN)',
    );
  });
  afterAll(() => database.close());
  beforeEach(async () => void (await database.engine.run('DELETE FROM t')));

  const stream = (query: string) => runSqlStream(database.engine, query, { signal });
  const rowsOf = async (query: string) => (await stream(query)).filter(Array.isArray);
  const count = async () => (await database.engine.run('SELECT count(*) FROM t')).rows[0]?.[0];

  it.each([
    ['NULL', null],
    [`''`, ''],
    [`'a' || char(0) || 'é'`, 'a\0é'],
    [`char(65279) || '2024-01-02 03:04:05'`, '\ufeff2024-01-02 03:04:05'],
    ...[
      `X''`,
      `X'00FF80'`,
      `CAST(X'FF41' AS TEXT)`,
      '-9223372036854775808',
      '2',
      '0.30000000000000004',
    ].map((sql) => [sql, { sql }]),
    ['1.7976931348623157e308', { sql: '1.7976931348623157e+308' }],
    ['-1e999', { sql: '-Inf' }],
  ])('have %s as it is stored, whatever the declared type is', async (value, cell) => {
    const row = [{ sql: '1' }, cell, cell, cell];
    expect(
      await rowsOf(`INSERT INTO t VALUES (1, ${value}, ${value}, ${value}) RETURNING *;
        SELECT * FROM t; DELETE FROM t RETURNING t.id, v x, "at" AS y, (flag)`),
    ).toEqual([row, row, row]);
  });

  it('tell a real from an integer, and keep the names and the order of the columns', async () => {
    expect(
      await stream(`SELECT 2.0 AS a, 2 AS a, 7, 1; VALUES (1) UNION SELECT 2 LIMIT 0`),
    ).toEqual([
      { statements: 2 },
      { columns: ['a', 'a', '7', '1'] },
      ['2.0', '2', '7', '1'].map((sql) => ({ sql })),
      { rows_affected: 0 },
      { columns: ['column1'] },
      { rows_affected: 0 },
    ]);
  });

  it.each([
    ['SELECT true, 1 AS column2, false, 2 AS "True"', ['true', 'column2', 'false', 'True']],
    ['SELECT 1 AS "12", 2 AS "12:30", 3 AS a, 4 AS "a:1"', ['12', '12:30', 'a', 'a:1']],
    ['SELECT 1 AS "__proto__", * FROM (SELECT 2 AS b)', ['__proto__', 'b']],
    ['SELECT id, id, id, id, id, id FROM t', ['id', 'id', 'id', 'id', 'id', 'id']],
  ])('have the column names of %s', async (query, columns) => {
    expect((await stream(query))[1]).toEqual({ columns });
  });

  it.each(['', 'ORDER BY i DESC'])('evaluate an expression once for each row %s', async (order) => {
    const rows = await rowsOf(`CREATE TEMP VIEW coin AS
      SELECT value AS i, iif(random() > 0, 1, 'x') AS side FROM json_each('[${Array(64).fill(0)}]');
      SELECT side FROM coin ${order}`);
    expect(new Set(rows.map((row) => JSON.stringify(row)))).toEqual(
      new Set(['[{"sql":"1"}]', '["x"]']),
    );
  });

  it.each([
    'SELECT id, v FROM t UNION ALL SELECT flag, at FROM t',
    'WITH w AS (SELECT * FROM t) SELECT flag, at, v FROM w UNION SELECT 5, 7, flag FROM w ORDER BY 2 DESC',
    'SELECT * FROM (SELECT id FROM t UNION ALL SELECT flag FROM t)',
    'SELECT flag, (SELECT max(at) FROM t), at FROM t ORDER BY id DESC',
    'VALUES (2) UNION ALL SELECT flag FROM t',
  ])('for Go clients are converted as those of the plain query: %s', async (query) => {
    await stream(`INSERT INTO t VALUES (42, 'a', '2024-01-02 03:04:05', 1), (43, 1.5, NULL, NULL)`);
    const { rows } = await database.engine.run(query);
    const { Results } = await runSqlBatch(database.engine, query, { signal });
    expect(Results?.[0]?.rows).toEqual(
      rows.map((row) => row.map((cell) => JSON.parse(String(jsonCell(cell))))),
    );
  });

  describe('while another operator reads a result', () => {
    const LARGE = `${ENDLESS} SELECT i FROM n LIMIT 600`;
    let other: PromiseWithResolvers<void>;
    beforeEach(() => {
      other = Promise.withResolvers();
      void limits.inTurn(signal, () => other.promise);
      return () => other.resolve();
    });

    it.each([
      ['SELECT 1', 1],
      [`INSERT INTO t (v) VALUES ('a') RETURNING v`, 1],
      [`BEGIN; ${LARGE}; COMMIT`, 600],
      [`BEGIN DEFERRED; DELETE FROM t; ${LARGE}; COMMIT`, 600],
    ])('do not wait if they are small, or hold the write lock: %s', async (query, length) => {
      expect(await rowsOf(query)).toHaveLength(length);
    });

    it.each([
      [LARGE, 600],
      [`BEGIN DEFERRED; SELECT zeroblob(1e5); COMMIT`, 1],
    ])('wait if they are large: %s', async (query, length) => {
      const inTurn = vi.spyOn(limits, 'inTurn');
      onTestFinished(() => inTurn.mockRestore());
      const rows = rowsOf(query);
      await expect.poll(() => inTurn).toHaveBeenCalled();
      other.resolve();
      expect(await rows).toHaveLength(length);
    });
  });

  it('have long values whole', async () => {
    const text = `'"' || replace(hex(zeroblob(20000)), '00', '€😀')`;
    const query = `SELECT ${text}, CAST(${text} AS BLOB) AS b`;
    const expected = `"${'€😀'.repeat(20_000)}`;
    const hex = Buffer.from(expected).toString('hex').toUpperCase();
    expect(await rowsOf(query)).toEqual([[expected, { sql: `X'${hex}'` }]]);
    const { Results } = await runSqlBatch(database.engine, query, { signal });
    expect(Results?.[0]?.rows).toEqual([[expected, expected]]);
  });

  it('have the small rows of a table that also has a large one', async () => {
    await stream(`INSERT INTO t (v, at) VALUES (zeroblob(9e6), 1), ('a', 3), ('b', 2)`);
    expect(
      await rowsOf(
        `SELECT v FROM t WHERE at > 1 ORDER BY at; SELECT v FROM t ORDER BY at DESC LIMIT 1`,
      ),
    ).toEqual([['b'], ['a'], ['a']]);
  });

  it
    .runIf(name === 'dqlite')
    .each(['SELECT at FROM t', 'SELECT flag FROM t', 'DELETE FROM t RETURNING *'])(
    'for Go clients refuse a value whose conversion would abort the node: %s',
    async (query) => {
      await stream(`INSERT INTO t (at, flag) VALUES (1.5, 'x')`);
      await expect(runSqlBatch(database.engine, query, { signal })).rejects.toThrow(
        'select it as +column',
      );
      expect(await count()).toBe(1);
    },
  );

  it('run a write with RETURNING once, and return its own rows', async () => {
    expect(
      await rowsOf(`INSERT INTO t (v) VALUES ('a'), ('b') RETURNING v;
        INSERT INTO t (v) VALUES ('c' || last_insert_rowid()) RETURNING v;
        WITH w AS (SELECT '!') UPDATE t SET v = v || '!' RETURNING v || (SELECT * FROM w)`),
    ).toEqual([['a'], ['b'], ['c2'], ['a!!'], ['b!!'], ['c2!!']]);
  });

  describe.each([
    ['as stored', runSqlStream],
    ['for Go clients', runSqlBatch],
  ])('%s', (_format, run) => {
    it('refuse a row that is too large', async () => {
      const query = `SELECT 1, 2 UNION ALL SELECT zeroblob(3e6), 'a' || char(0) || hex(zeroblob(1e6))`;
      await expect(run(database.engine, query, { signal })).rejects.toMatchObject({
        status: 400,
        message: expect.stringContaining('a row is larger than 4 MiB'),
      });
    });
  });

  it.each([
    `${ENDLESS} INSERT INTO t (v) SELECT i FROM n LIMIT 40000 RETURNING *`,
    `${ENDLESS} INSERT INTO t (v) SELECT i FROM n LIMIT 9 RETURNING zeroblob(1e6)`,
  ])('refuse a large RETURNING before it changes anything: %s', async (query) => {
    const options = { signal, limits };
    for (const run of [runSqlStream, runSqlBatch, previewSqlBatch]) {
      await expect(run(database.engine, query, options)).rejects.toThrow('remove that clause');
    }
    expect(await count()).toBe(0);
  });

  it('are written as they arrive, and stop when the output fails', async () => {
    let lines = 0;
    const output = {
      clear: async () => undefined,
      async write() {
        if ((lines += 1) > 100) throw new Error('disk full');
      },
    };
    const query = `INSERT INTO t (v) VALUES (1); ${ENDLESS} SELECT i FROM n`;
    await expect(
      writeSqlStream(database.engine, query, { signal, limits, output, transaction: true }),
    ).rejects.toThrow('disk full');
    expect(await count()).toBe(0);
  });
});

it('reads only as many results at once as the memory allows', async () => {
  const small = new ResultLimits(2 ** 30);
  let running = 0;
  const seen = await Promise.all(
    Array.from({ length: 6 }, () =>
      small.inTurn(signal, async () => {
        running += 1;
        await new Promise(setImmediate);
        return running--;
      }),
    ),
  );
  expect(Math.max(...seen)).toBe(2);
});
