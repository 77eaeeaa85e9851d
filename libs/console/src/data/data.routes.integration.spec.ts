import { text } from 'node:stream/consumers';
import type { DqliteDataSource } from '@microcluster/dqlite';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ENGINES } from '../../../microcluster/src/database/engine/engines.fixture.js';
import { DataRoutes } from './data.routes.js';

const ODD = `a "b" 'c' ?1 :d <i>é</i>/..`;
const odd = `"${ODD.replaceAll('"', '""')}"`;
const numbers = (count: number) =>
  `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${count})`;
const FEATURE = JSON.stringify({ tables: ['sessions'], restore: 'keep', excludeFromBackup: [] });

const SCHEMA = [
  'CREATE TABLE core_token_records (id INTEGER PRIMARY KEY, secret TEXT UNIQUE)',
  `INSERT INTO core_token_records VALUES (1, 'hunter2')`,
  'CREATE TABLE core_of_a_newer_release (secret)',
  'CREATE TABLE core_feature_schemas (name, version, policy)',
  `INSERT INTO core_feature_schemas VALUES ('login', 1, '${FEATURE}')`,
  'CREATE TABLE sessions (secret)',
  `CREATE VIEW direct AS SELECT secret FROM main.'CORE_token_records'`,
  'CREATE VIEW nested AS SELECT (SELECT max(secret) FROM direct) AS secret',
  'CREATE VIEW of_feature AS SELECT * FROM sessions',
  'CREATE VIEW of_schema AS SELECT * FROM sqlite_master',
  `CREATE VIRTUAL TABLE search USING fts5(secret, content = 'core_token_records')`,
  `INSERT INTO search (search) VALUES ('rebuild')`,
  'CREATE VIEW of_virtual AS SELECT * FROM search',
  'CREATE VIEW of_shadow AS SELECT * FROM search_data',
  'CREATE TABLE kinds (value, at DATETIME, flag BOOLEAN)',
  `INSERT INTO kinds VALUES (NULL, 1.5, NULL), ('', NULL, 1), (9223372036854775807, NULL, 0), (2.0, NULL, 0),
     (zeroblob(2000000), NULL, 0), (replace(hex(zeroblob(500)), '00', 'é'), NULL, 0)`,
  `CREATE TABLE ${odd} (${odd} TEXT, c0 REAL, b BLOB, n INT, PRIMARY KEY (${odd}, c0, b, n)) WITHOUT ROWID`,
  `INSERT INTO ${odd} VALUES ('<b>', 2, X'00', 9007199254740993), ('<b>', 1, X'00', 9007199254740993),
     (hex(zeroblob(500)), 3, X'01', 1), ('a' || char(0) || 'b', 4, X'', 1)`,
  `CREATE TABLE large (id INTEGER PRIMARY KEY, indexed, plain, partial, folded,
     twice AS (id * 2), FOREIGN KEY (plain, partial) REFERENCES other (a, b) ON DELETE CASCADE)`,
  'CREATE TABLE other (a, b, rowid TEXT NOT NULL DEFAULT 0, UNIQUE (a, b))',
  'CREATE INDEX by_indexed ON large (indexed, abs(id))',
  'CREATE INDEX by_partial ON large (partial) WHERE partial > 0',
  'CREATE INDEX by_folded ON large (folded COLLATE NOCASE)',
  `${numbers(10_001)} INSERT INTO large (id, indexed) SELECT i, -i FROM n`,
  `${numbers(120)} INSERT INTO other SELECT i, i % 2, 'same' FROM n`,
  `CREATE TABLE wide (${Array.from({ length: 400 }, (_, at) => `column_${at} DEFAULT ${at}`).join()})`,
  'INSERT INTO wide DEFAULT VALUES',
  'CREATE VIEW plain_view AS SELECT a FROM other',
  'CREATE VIEW broken AS SELECT * FROM dropped',
  `CREATE VIEW endless AS ${numbers(-1)} SELECT max(i) FROM n`,
];

describe.each(ENGINES)('the data routes on $name', (engineCase) => {
  let database: { dataSource: DqliteDataSource; close(): Promise<void> };
  beforeAll(async () => {
    database = await engineCase.open();
    await database.dataSource.transaction(async (manager) => {
      for (const sql of SCHEMA) await manager.query(sql);
    });
  });
  afterAll(() => database.close());

  function get(
    route: string,
    query = {},
    signal = AbortSignal.timeout(60_000),
    scopes = ['data:read'],
  ) {
    const routes = new DataRoutes(database.dataSource);
    return routes[route]({
      query: new URLSearchParams(query),
      signal,
      audit: () => {},
      hasScope: (scope) => scopes.includes(scope),
    });
  }
  const column = (page, at: number) => page.rows.map(({ values }) => values[at]?.value);

  it('measure the tables with their indexes, and name only those that the caller may see', async () => {
    const { tables, other } = await get('sizes');
    const names = tables.map(({ name }) => name);
    const [large] = await database.dataSource.query(
      `SELECT count(*) * 4096 AS bytes FROM dbstat WHERE name = 'large' OR name LIKE 'by_%'`,
    );

    expect(names.slice(0, 3)).toEqual(['kinds', 'large', 'search']);
    expect(names.slice(3).toSorted()).toEqual([ODD, 'other', 'wide']);
    expect(tables[1].bytes).toBe(large.bytes);
    expect(other).toBeGreaterThan(0);
    const withSql = await get('sizes', {}, undefined, ['data:read', 'sql']);
    expect(withSql.tables).toContainEqual({ name: 'sessions', bytes: 4096 });
  });

  it("list only the application's tables and views", async () => {
    const tables = await get('tables');

    expect(tables.filter(({ type }) => type !== 'view')).toEqual([
      { name: ODD, type: 'table' },
      { name: 'kinds', type: 'table' },
      { name: 'large', type: 'table' },
      { name: 'other', type: 'table' },
      { name: 'search', type: 'virtual' },
      { name: 'wide', type: 'table' },
    ]);
    expect(tables).toContainEqual({ name: 'plain_view', type: 'view' });
  });

  it.each([
    'core_token_records',
    'CORE_TOKEN_RECORDS',
    'main.core_token_records',
    'kinds", "core_token_records',
    'core_of_a_newer_release',
    'sessions',
    'sqlite_master',
    'search_data',
    'dbstat',
  ])('do not find %s', async (table) => {
    for (const route of ['schema', 'rows', 'row', 'export']) {
      await expect(get(route, { table, format: 'csv' })).rejects.toMatchObject({ status: 404 });
    }
  });

  it.each(['direct', 'nested', 'of_feature', 'of_schema', 'search', 'of_virtual', 'of_shadow'])(
    'do not read other tables through %s',
    async (table) => {
      for (const route of ['rows', 'row', 'export']) {
        await expect(get(route, { table, format: 'csv' })).rejects.toMatchObject({ status: 403 });
      }
    },
  );

  it('also show the tables of features with the scope sql, but not those of the framework', async () => {
    const rows = (table) => get('rows', { table }, undefined, ['data:read', 'sql']);

    const tables = await get('tables', {}, undefined, ['data:read', 'sql']);
    expect(tables.at(-1)).toEqual({ name: 'sessions', type: 'table' });
    expect(await rows('sessions')).toMatchObject({ rows: [] });
    await expect(rows('core_token_records')).rejects.toMatchObject({ status: 404 });
    await expect(rows('direct')).rejects.toMatchObject({ status: 403 });
  });

  it('describe columns, keys and indexes', async () => {
    const schema = await get('schema', { table: 'large' });

    expect(schema.columns[0]).toMatchObject({ name: 'id', type: 'INTEGER', primary_key: 1 });
    expect(schema.columns.at(-1)).toMatchObject({ name: 'twice', generated: true });
    expect(schema.indexes).toMatchObject([
      { name: 'by_folded', unique: false },
      { name: 'by_indexed', columns: ['indexed', null] },
      { name: 'by_partial', partial: true },
    ]);
    expect(schema.foreign_keys).toMatchObject([
      {
        columns: ['plain', 'partial'],
        table: 'other',
        references: ['a', 'b'],
        on_delete: 'CASCADE',
      },
    ]);
    expect(schema.sql).toHaveLength(4);
  });

  it('keep the types of values, and truncate long ones', async () => {
    const { rows } = await get('rows', { table: 'kinds' });

    expect(rows[0].values).toEqual([null, { type: 'real', value: '1.5' }, null]);
    expect(rows.slice(1).map(({ values }) => values[0])).toEqual([
      { type: 'text', value: '', bytes: 0, truncated: false },
      { type: 'integer', value: '9223372036854775807' },
      { type: 'real', value: '2.0' },
      { type: 'blob', value: '00'.repeat(120), bytes: 2_000_000, truncated: true },
      { type: 'text', value: 'é'.repeat(60), bytes: 1000, truncated: true },
    ]);
    const row = await get('row', { table: 'kinds', key: rows[5].key });
    expect(row.values[0]).toMatchObject({ value: 'é'.repeat(500), truncated: false });
  });

  it('read a WITHOUT ROWID table with odd names', async () => {
    const page = await get('rows', { table: ODD, sort: 'c0' });
    expect(page.columns[0]).toBe(ODD);
    expect(column(page, 1)).toEqual(['1.0', '2.0', '3.0', '4.0']);

    for (const { key, values } of [page.rows[1], page.rows[3]]) {
      expect((await get('row', { table: ODD, key })).values).toEqual(values);
    }

    expect(page.rows[2].key).toBeNull();
    const byPosition = await get('row', { table: ODD, sort: 'c0', offset: 2 });
    expect(byPosition.values[0]).toMatchObject({ bytes: 1000, truncated: false });
  });

  it.each(['asc', 'desc'])('show each row once if the sort column has ties: %s', async (order) => {
    const seen = [];
    for (const offset of [0, 50, 100]) {
      seen.push(...column(await get('rows', { table: 'other', sort: 'b', order, offset }), 0));
    }

    expect(new Set(seen).size).toBe(120);
  });

  it('read a table with 400 columns', async () => {
    expect(column(await get('rows', { table: 'wide', search: '399' }), 399)).toEqual(['399']);
  });

  it('page through a view', async () => {
    const page = await get('rows', { table: 'plain_view', sort: 'a', order: 'desc', offset: 100 });

    expect(page).toMatchObject({ total: 120, rows: { length: 20 } });
    expect(page.rows[0]).toEqual({ key: null, values: [{ type: 'integer', value: '20' }] });
  });

  it('search, filter and sort a large table, and reach its last row', async () => {
    const rows = (query) => get('rows', { table: 'large', ...query });
    const last = await rows({ sort: 'twice', offset: 10_000 });
    const found = await rows({ search: '-999', 'min.id': '1,000', sort: 'indexed' });

    expect([last.total, ...column(last, 0)]).toEqual([10_001, '10001']);
    expect([found.total, column(found, 0)[0]]).toEqual([10, '9999']);
    expect(await database.dataSource.query(found.sql)).toHaveLength(10);
  });

  it('export whole values with their types', async () => {
    const exported = async (query) => text((await get('export', query)).body);

    const kinds = await exported({ table: 'kinds', format: 'json' });
    expect(kinds.replace('0'.repeat(4_000_000), 'ZEROS').split('\n')).toEqual([
      '[',
      '{"value":null,"at":1.5,"flag":null},',
      '{"value":"","at":null,"flag":1},',
      '{"value":9223372036854775807,"at":null,"flag":0},',
      '{"value":2.0,"at":null,"flag":0},',
      '{"value":"ZEROS","at":null,"flag":0},',
      `{"value":"${'é'.repeat(500)}","at":null,"flag":0}`,
      ']',
      '',
    ]);
    expect(await exported({ table: ODD, format: 'csv', 'is.c0': '4' })).toContain(
      '\r\n"a\0b",4.0,"",1\r\n',
    );
    expect(JSON.parse(await exported({ table: 'large', format: 'json' }))).toHaveLength(10_001);
  });

  it('release the connection of an export whose client leaves', async () => {
    for (let count = 0; count < 10; count++) {
      (await get('export', { table: 'large', format: 'json' })).body.destroy();
    }

    expect(await text((await get('export', { table: 'wide', format: 'csv' })).body)).toContain(
      '399',
    );
  });

  it.each([
    ['rows', {}, 400, /table/],
    ['rows', { table: 'large', offset: -1 }, 400, /offset/],
    ['rows', { table: 'large', order: 'desc; --' }, 400, /order/],
    ['rows', { table: 'kinds', sort: '(SELECT 1)' }, 400, /no column/],
    ['rows', { table: 'broken' }, 400, /no such table: main.dropped/],
    ['row', { table: 'kinds', key: '1 OR 1' }, 400, /key/],
    ['row', { table: 'plain_view', key: '[]' }, 400, /key/],
    ['row', { table: 'kinds', key: '[["integer","99"]]' }, 404, /no longer exists/],
  ])('reject %s with %j', async (route, query, status, message) => {
    await expect(get(route, query)).rejects.toMatchObject({
      status,
      message: expect.stringMatching(message),
    });
  });

  it('cancel the query of an endless view when the client leaves', async () => {
    await expect(get('rows', { table: 'endless' }, AbortSignal.timeout(100))).rejects.toThrow(
      /abort|cancel|timed out/i,
    );

    expect(await get('tables')).not.toEqual([]);
  });
});
