import { DatabaseSync } from 'node:sqlite';
import { text } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { matchingRows } from './array-list.js';
import { exportList } from './export-list.js';
import { parseListQuery } from './list-query.js';
import { SqlList } from './sql-list.js';

const parse = (query) => parseListQuery(new URLSearchParams(query));

describe('a query', () => {
  it('has a search, filters, an order and an offset', () => {
    expect(parse('search=+a+&min.a.b=1&is.=&sort=x&order=desc&offset=50&table=t')).toEqual({
      search: 'a',
      filters: [
        { column: 'a.b', operator: 'min', value: '1' },
        { column: '', operator: 'is', value: '' },
      ],
      sort: { column: 'x', order: 'desc' },
      offset: 50,
    });
  });

  it.each([
    ['offset=-1', /offset/],
    ['offset=1e3', /offset/],
    ['order=up', /order/],
    ['like.name=a', /Invalid filter/],
    ['search=a%00b', /no NUL/],
    [`is.a=${'x'.repeat(201)}`, /at most 200/],
    ['is.a=1&'.repeat(11), /at most 10 filters/],
  ])('rejects %s', (query, message) => {
    expect(() => parse(query)).toThrow(message);
  });
});

describe('SQL and an array', () => {
  const word = fc.string({
    unit: fc.constantFrom(..."aAéÉЖж%_\\*?[]^-'07,"),
    maxLength: 3,
  });
  const value = fc.oneof(word, fc.constantFrom(null, 0n, 7n, -7n, 7000n, 0.5, 2n ** 62n + 1n));
  const typed = fc.oneof(word, fc.constantFrom('7', '007', '7,000', '.5', '0.5', `${2n ** 62n}`));
  const filter = fc.record({
    column: fc.constantFrom('a', 'b'),
    operator: fc.constantFrom('contains', 'is', 'not', 'min', 'max'),
    value: typed,
  });
  const names = ['a', 'b'];

  function select(rows, query) {
    using database = new DatabaseSync(':memory:');
    database.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, a, b)');
    const insert = database.prepare('INSERT INTO t VALUES (?, ?, ?)');
    for (const { id, a, b } of rows) insert.run(id, a, b);
    const columns = names.map((name) => ({ name, value: `t.${name}` }));
    const list = new SqlList({ from: 't', columns, key: ['t.id'] }, query);
    const ids = (sql, parameters = []) =>
      database
        .prepare(sql)
        .all(...parameters)
        .map(({ id }) => id);
    expect(ids(list.describe('id'))).toEqual(ids(...list.slice('id')));
    return ids(...list.all('id'));
  }

  it('select the same rows', () => {
    const queries = fc.record({ search: typed, filters: fc.array(filter, { maxLength: 2 }) });
    const tables = fc.array(fc.record({ a: value, b: value }), { maxLength: 30, size: 'max' });
    fc.assert(
      fc.property(tables, queries, fc.boolean(), (values, { search, filters }, isSearch) => {
        const rows = values.map((row, id) => ({ id, ...row }));
        const query = isSearch
          ? { search, filters: [], offset: 0 }
          : { search: '', filters, offset: 0 };
        const columns = names.map((name) => ({ name, value: (row) => row[name] }));

        expect(select(rows, query)).toEqual(matchingRows(rows, columns, query).map(({ id }) => id));
      }),
      { numRuns: 200 },
    );
  });

  it('ignore the case of every letter, and have no wildcards', () => {
    const rows = ['MÜLLER', 'müller', 'muller', '100%', '1000'].map((a, id) => ({
      id,
      a,
      b: null,
    }));

    expect(select(rows, parse('search=Müll'))).toEqual([0, 1]);
    expect(select(rows, parse('search=0%25'))).toEqual([3]);
    expect(() => select(rows, parse('is.c=1'))).toThrow('There is no column "c"');
  });
});

describe('an export', () => {
  const download = (format, rows, columns = ['value']) =>
    exportList(new URLSearchParams({ format }), async () => ({ columns, rows }));
  const content = async (...call) => {
    const chunks = await (await download(...call)).body.toArray();
    return Buffer.concat(chunks).toString();
  };
  const VALUES = [
    [null, '', 'null'],
    ['', '""', '""'],
    ['007', '"007"', '"007"'],
    ['a,"b"\r\n\0é', '"a,""b""\r\n\0é"', String.raw`"a,\"b\"\r\n\u0000é"`],
    ['=1+1', `"'=1+1"`, '"=1+1"'],
    ['\t@SUM(A1)', `"'\t@SUM(A1)"`, String.raw`"\t@SUM(A1)"`],
    [{ json: '"=1"' }, `"'=1"`, '"=1"'],
    [-5, '-5', '-5'],
    [-Infinity, "'-Infinity", '"-Infinity"'],
    [2n ** 63n - 1n, '9223372036854775807', '9223372036854775807'],
    [{ json: '3.0' }, '3.0', '3.0'],
    [{ json: '["a"]' }, '"[""a""]"', '["a"]'],
    [true, 'true', 'true'],
    [Buffer.of(0, 255), '"00ff"', '"00ff"'],
  ];

  it.each(VALUES)('writes value %# exactly, and no formula', async (value, csv, json) => {
    expect(await content('csv', [[value]], ['=a'])).toBe(`\uFEFF"'=a"\r\n${csv}\r\n`);
    expect(await content('json', [[value]])).toBe(`[\n{"value":${json}}\n]\n`);
  });

  it('is valid without rows, and rejects another format', async () => {
    expect(JSON.parse(await content('json', []))).toEqual([]);
    await expect(download('xlsx', [])).rejects.toThrow('use csv or json');
  });

  it('reads rows only as the client takes them, and stops when it leaves', async () => {
    let read = 0;
    const { promise: ended, resolve } = Promise.withResolvers();
    function* endless() {
      try {
        for (;;) yield [read++];
      } finally {
        resolve();
      }
    }

    const { body } = await download('csv', endless());
    body.destroy();

    await ended;
    expect(read).toBeLessThan(20_000);
  });

  it('ends when its client stops reading for a minute, but not while it reads slowly', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => vi.useRealTimers());
    const { promise: ended, resolve } = Promise.withResolvers();
    function* endless() {
      try {
        for (;;) yield ['x'.repeat(100_000)];
      } finally {
        resolve();
      }
    }
    const { body } = await download('csv', endless());
    const client = body[Symbol.asyncIterator]();

    for (let pause = 0; pause < 5; pause++) {
      await client.next();
      await vi.advanceTimersByTimeAsync(50_000);
    }
    expect(body.destroyed).toBe(false);
    await vi.advanceTimersByTimeAsync(10_000);

    expect(body.destroyed).toBe(true);
    await ended;
    await expect(client.next()).rejects.toThrow('Premature close');
  });

  it('rejects if the first rows fail, and fails the body if later ones do', async () => {
    function* failing(count) {
      for (let row = 0; row < count; row++) yield [row];
      throw new Error('no leader');
    }

    await expect(download('json', failing(1))).rejects.toThrow('no leader');
    await expect(text((await download('json', failing(50_000))).body)).rejects.toThrow('no leader');
  });
});
