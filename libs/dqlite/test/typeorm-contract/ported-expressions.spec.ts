/** Contract: with `portedFrom`, SQL on a column gives the original's result or is rejected, also outside UTC. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import {
  ArrayContains,
  EntitySchema,
  type EntitySchemaColumnOptions,
  Like,
  type ObjectLiteral,
  type Repository,
} from 'typeorm';
import { databasesOn, ENGINES } from './engines.fixture.js';

const UUID = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
const NOT_TRANSLATED = /SQL is not translated, so write it in SQLite's dialect/;

/** The columns, with the values of the only row. In UTC, `at` is on the previous day. */
const COLUMNS: Record<string, [EntitySchemaColumnOptions, unknown]> = {
  at: [{ type: 'timestamp' }, '2024-01-02 00:30:00'],
  day: [{ type: 'date' }, '2024-01-02'],
  doc: [{ type: 'jsonb' }, { bb: [0.1 + 0.2, { d: null, c: true }], a: 'é"', e: {} }],
  plain: [{ type: 'simple-json' }, { a: 1 }],
  tags: [{ type: 'text', array: true }, ['a']],
  sizes: [{ type: 'smallint', array: true }, [1]],
  ref: [{ type: 'uuid' }, UUID],
  ip: [{ type: 'inet' }, '10.0.0.1'],
  level: [{ type: 'enum', enum: ['low', 'high'] }, 'low'],
  price: [{ type: 'decimal', precision: 10, scale: 2 }, '10.50'],
  label: [{ type: 'text' }, 'HIGH'],
};

/** A column, an expression, and the result or the error. */
const ASSIGNMENTS: [string, string, unknown][] = [
  ['doc', `doc || '{"f": 1}'`, /operator \|\| on the column item.doc.*json_patch/],
  ['doc', "doc - 'a'", /Arithmetic on the column item.doc/],
  ['doc', `'{}' || '{}'`, /needs valid JSON/],
  ['doc', "json_extract(doc, '$.a')", /needs valid JSON/],
  ['doc', "doc ->> '$.bb[1].c' + 1", 2],
  [
    'doc',
    "json_set(doc, '$.b', json_object('zz', 1, 'y', 2))",
    { a: 'é"', b: { y: 2, zz: 1 }, e: {}, bb: [0.1 + 0.2, { c: true, d: null }] },
  ],
  ['doc', "doc -> 'a'", 'é"'],
  ['plain', "plain || '{}'", /needs valid JSON/],
  ['plain', "json_set(plain, '$.a', 2)", { a: 2 }],
  ['tags', "tags || '{b}'", /operator \|\| on the column item.tags.*json_insert/],
  ['tags', "json_insert(tags, '$[#]', 'b')", ['a', 'b']],
  ['tags', "json_insert(tags, '$[#]', 5)", /a JSON array of text values/],
  ['tags', 'json_object()', /a JSON array of text values/],
  ['sizes', "json_insert(sizes, '$[#]', 2)", [1, 2]],
  ['sizes', "json_insert(sizes, '$[#]', 70000)", /from -32768 to 32767/],
  ['ref', 'upper(ref)', UUID],
  ['ref', 'label', /needs a UUID/],
  ['ip', 'price', /it has another type/],
  ['ip', "coalesce((SELECT ip FROM item WHERE id = 9), '10.0.0.2/32')", '10.0.0.2'],
  ['level', 'lower(label)', 'high'],
  ['level', 'label', /one of: low, high/],
  ['label', 'price', '10.50'],
  ['label', 'at', '2024-01-02 00:30:00'],
  ['label', 'tags', /Setting item.label from the column item.tags/],
  ['label', "printf('%.2f', price)", '10.50'],
  ['day', 'at', '2024-01-02'],
  ['day', "date(at, 'localtime', '+1 day')", '2024-01-03'],
  ['day', "'2024-02-' || '31'", /a valid date/],
  ['plain', 'doc', { a: 'é"', e: {}, bb: [0.1 + 0.2, { c: true, d: null }] }],
  ['at', 'day', new Date('2024-01-01T23:00Z')],
  ['at', "datetime(day, 'utc')", new Date('2024-01-01T23:00Z')],
];

/** A condition, and the number of rows or the error. */
const CONDITIONS: [string, number | RegExp][] = [
  ["DATE(at) = '2024-01-02'", 1],
  ["date(at, 'localtime') = '2024-01-02'", 1],
  ["date(coalesce(at, :time)) = '2024-01-02'", 1],
  ["(SELECT date(s.t) FROM (SELECT max(at) t FROM item) s) = '2024-01-02'", 1],
  ["CAST(at AS text) LIKE '2024-01-02 00:30:00' AND price * 2 || ' EUR' = '21.00 EUR'", 1],
  ["COALESCE(NULLIF(at, at), 'infinity') > :time AND day > '-infinity'", 1],
  ['at - day > 0', /Arithmetic on the column item.at/],
  ['at > price', /Comparing a number value with the column item.at/],
  [String.raw`label || '_' LIKE 'HIGH\_' AND 1 = like('h%', label)`, 1],
  ['at >= day', 1],
  ["at >= date('now', 'localtime')", 0],
  ["at >= datetime(day, 'utc') AND at < datetime('now', 'localtime', 'start of day', 'utc')", 1],
  ["lower(CAST(doc AS text)) LIKE lower('%TRUE%')", 1],
  [`CAST(doc AS text) LIKE '%"c": true%'`, 1],
  ["CAST(tags AS text) = '{a}'", /CAST\(\) on the column item.tags/],
  ['LOCALTIMESTAMP IS NULL', NOT_TRANSLATED],
  ['day < CURRENT_DATE', 1],
  ["at < CURRENT_TIMESTAMP AND at < date('now', '-1 day')", 1],
  ['day = DATE(:time)', 1],
  ["at = COALESCE(NULL, '2024-01-02 00:30:00')", 1],
  ["1 + doc ->> '$.bb[0]' > 1 AND json_array_length(tags) = 1 AND doc LIKE '%true%'", 1],
  ['id::int = 1', /The cast ::int/],
  ["label ILIKE 'a'", NOT_TRANSLATED],
  ['at < NOW()', NOT_TRANSLATED],
  ["date_trunc('day', at) IS NULL", NOT_TRANSLATED],
  ["doc ? 'a'", NOT_TRANSLATED],
  ['id = ANY(:ids)', NOT_TRANSLATED],
  ['id IN (SELECT id FROM item LIMIT :negative)', /not negative/],
];

type Call = (items: Repository<ObjectLiteral>) => Promise<unknown>;

const count =
  (sql: string): Call =>
  (items) =>
    items.createQueryBuilder('i').where(sql).getCount();
const assign =
  (name: string, sql: string): Call =>
  async (items) =>
    (await items.update(1, { [name]: () => sql })).affected;

/** The name of a fragment, a call that applies it to one row, and what its error says. */
const DIFFERENCES: [string, Call, string][] = [
  ['CAST(i.tags AS text)', count("CAST(i.tags AS text) LIKE '%a%'"), 'json_each()'],
  ['CAST(item.tags AS text)', (items) => items.countBy({ tags: Like('%a%') }), 'json_each()'],
  ['substr(i.at, ?, ?)', count("substr(i.at,\n 1, 10) = '2024-01-01'"), 'strftime('],
  ['i.at LIKE ?', count("i.at LIKE '2024-01-01%'"), 'UTC text'],
  ['i.at != label', count('i.at != label'), 'the stored text of item.at'],
  ['NULLIF(i.at, ?)', count("NULLIF(i.at, '0000-00-00') IS NOT NULL"), 'no value of item.at'],
  ['CAST(i.doc AS integer)', count('CAST(i.doc AS integer) = 0'), 'than a number as 0'],
  ['item.ip = ? || id', assign('ip', "'10.0.0.' || id"), 'neither checks'],
  ['item.at = ? || id', assign('at', "'2024-01-0' || id"), "datetime(value, 'utc')"],
];

// The engines read the zone when they start.
beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'));
afterAll(() => void vi.unstubAllEnvs());

describe.each(ENGINES)('expressions of a ported application on $name', (engine) => {
  const databases = databasesOn(engine);
  const row = Object.fromEntries(Object.entries(COLUMNS).map(([name, [, it]]) => [name, it]));
  const allColumns = Object.fromEntries(Object.entries(COLUMNS).map(([name, [it]]) => [name, it]));
  let items: Repository<ObjectLiteral>;

  async function open(
    columns: Record<string, EntitySchemaColumnOptions>,
    options: Partial<Parameters<typeof databases.open>[0]> = {},
  ): Promise<Repository<ObjectLiteral>> {
    const id = { type: 'int', primary: true } as const;
    const entity = new EntitySchema<ObjectLiteral>({ name: 'item', columns: { id, ...columns } });
    const source = await databases.open({ entities: [entity], portedFrom: 'postgres', ...options });
    return source.getRepository(entity);
  }

  async function reset(): Promise<void> {
    await items.upsert({ id: 1, ...row }, ['id']);
  }

  beforeAll(async () => {
    items = await open(allColumns);
  });

  it.each(ASSIGNMENTS)('sets %s to %s', async (name, sql, expected) => {
    await reset();
    const before = (await items.findOneByOrFail({ id: 1 }))[name];
    const outcome = await items.update(1, { [name]: () => sql }).then(() => 'updated', String);
    expect(outcome).toMatch(expected instanceof RegExp ? expected : 'updated');
    // The text shows the order of keys.
    const { [name]: after } = await items.findOneByOrFail({ id: 1 });
    expect(JSON.stringify(after)).toBe(
      JSON.stringify(expected instanceof RegExp ? before : expected),
    );
  });

  it('stores any computed document as it stores a parameter', async () => {
    await reset();
    const key = fc.string({ unit: fc.constantFrom(...'ab1é"\\.[{ \n😀'), maxLength: 3 });
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom(null, true, false, 0, -7, 0.1 + 0.2, 1e21, 2.5),
        key,
        fc.array(tie('value'), { maxLength: 12 }),
        fc.dictionary(key, tie('value'), { maxKeys: 4 }),
      ),
    }));
    const stored = async (sql: string, doc: string): Promise<string> => {
      await items
        .createQueryBuilder()
        .update({ doc: () => sql })
        .setParameters({ doc })
        .execute();
      return JSON.stringify((await items.findOneByOrFail({ id: 1 }))['doc']);
    };
    const documents = fc.dictionary(key, value, { maxKeys: 5 }).map((it) => JSON.stringify(it));
    await fc.assert(
      fc.property(documents, async (doc) => {
        expect(await stored('json(:doc)', doc)).toBe(await stored(':doc', doc));
      }),
      { numRuns: Number(process.env['FUZZ_RUNS'] ?? 40) },
    );
  });

  it('finds a computed document by an equal one', async () => {
    await reset();
    await items.update(1, { doc: () => `json_patch('{"bb": 1}', '{"a": [{"d": 1, "c": 2}]}')` });
    const doc = JSON.stringify({ bb: 1, a: [{ d: 1, c: 2 }] });
    expect(await items.createQueryBuilder().where('doc = :doc', { doc }).getCount()).toBe(1);
  });

  it.each(CONDITIONS)('evaluates or rejects %s', async (sql, expected) => {
    await reset();
    const parameters = { time: new Date(2024, 0, 2, 0, 30), ids: [1], negative: -1 };
    const outcome = await items
      .createQueryBuilder()
      .where(sql, parameters)
      .getCount()
      .catch(String);
    expect(String(outcome)).toMatch(
      expected instanceof RegExp ? expected : new RegExp(`^${expected}$`),
    );
  });

  it.each(DIFFERENCES)('runs %s only if it is allowed', async (fragment, call, advice) => {
    await reset();
    const before = await items.find();
    await expect(call(items)).rejects.toThrow(advice);
    await expect(call(items)).rejects.toMatchObject({
      code: 'RESULT_MAY_DIFFER',
      message: expect.stringContaining(`add '${fragment}' to the array allowDifferences`),
    });
    expect(await items.find()).toEqual(before);

    const allowing = await open(allColumns, { allowDifferences: [fragment] });
    await allowing.insert({ id: 1, ...row });
    expect(await call(allowing)).toBe(1);
    for (const [, other] of DIFFERENCES.filter(([it]) => it !== fragment))
      await expect(other(allowing)).rejects.toMatchObject({ code: 'RESULT_MAY_DIFFER' });
  });

  it.each(['example', 'https://example', '"url": "https', 'a, b', 'in", "tags'])(
    'finds %s in a document',
    async (term) => {
      const rows = await open({ value: { type: 'jsonb', nullable: true } });
      const value = { url: 'https://example.org/in', tags: 'a, b' };
      await rows.insert([{ id: 1, value }, { id: 2 }]);
      const search = rows.createQueryBuilder().where('CAST(value AS text) LIKE :term');
      search.setParameters({ term: `%${term}%` }).orderBy('CAST(value AS text)');
      expect(await search.getMany()).toEqual([{ id: 1, value }]);
    },
  );

  it.each([
    ['bigint', 5, '5'],
    ['boolean', true, true],
    ['uuid', UUID.toUpperCase(), UUID],
    ['text', 5, '5'],
  ] as const)('appends a parameter to an array of %s', async (type, value, element) => {
    const rows = await open({ list: { type, array: true, nullable: true } });
    await rows.insert({ id: 1 });
    const list = () => "json_insert(coalesce(list, '[]'), '$[#]', :value)";
    await rows.createQueryBuilder().update({ list }).setParameters({ value }).execute();
    expect(await rows.findBy({ list: ArrayContains([value]) })).toEqual([
      { id: 1, list: [element] },
    ]);
  });

  it('checks the values of INSERT ... SELECT', async () => {
    const rows = await open({ ip: { type: 'inet' }, label: { type: 'text', nullable: true } });
    await rows.insert({ id: 1, ip: '10.0.0.1', label: 'a' });
    const copy = (list: string) =>
      rows
        .createQueryBuilder()
        .insert()
        .into('item', ['id', 'ip'])
        .valuesFromSelect(rows.createQueryBuilder(engine.name).select(list))
        .getQueryAndParameters();
    expect(() => copy("id + 1, '::1'")).not.toThrow();
    expect(() => copy('id + 1, ip')).not.toThrow();
    expect(() => copy('id + 1, id')).toThrow('it has another type');
    expect(() => copy('id + 1, label')).toThrow(/^item.ip = label .*neither checks/);
  });

  it("keeps the type of a value in MySQL's JSON functions, or rejects it", async () => {
    const rows = await open({ doc: { type: 'json' } }, { portedFrom: 'mysql' });
    await rows.insert({ id: 1, doc: {} });
    const set = (value: string) =>
      rows
        .createQueryBuilder()
        .update({ doc: () => `JSON_SET(doc, '$.a', ${value})` })
        .setParameters({ flag: true, flags: [false, 1], time: new Date(2024, 0, 2) })
        .execute();
    await expect(set('TRUE')).rejects.toThrow("json('true')");
    await expect(set('id > 1')).rejects.toThrow('iif(');
    await expect(set('doc')).rejects.toThrow('json(column)');
    await expect(set('doc + 1')).rejects.toThrow('item.doc needs a number');
    await set('json(doc)');
    expect(await rows.find()).toEqual([{ id: 1, doc: { a: {} } }]);
    await set(':flag');
    await set("JSON_ARRAY(JSON_EXTRACT(doc, '$.a'), :...flags, :time)");
    const a = [true, false, 1, '2024-01-02 00:00:00.000'];
    expect(await rows.find()).toEqual([{ id: 1, doc: { a } }]);
  });

  describe('defaults', () => {
    it.each([
      ['timestamp', '2020-01-01 00:00:00', '2019-12-31T23:00Z'],
      ['timestamp', () => "'2020-07-01'::timestamp", '2020-06-30T22:00Z'],
      ['timestamp', '2020-01-01T00:00:00Z', '2019-12-31T23:00Z'],
      ['timestamptz', '2020-01-01 00:00:00', '2019-12-31T23:00Z'],
      ['timestamptz', '2020-01-01T00:00:00Z', '2020-01-01T00:00Z'],
    ] as const)('of a %s, %s is %s', async (type, value, instant) => {
      const rows = await open({ at: { type, default: value } });
      await rows.insert({ id: 1 });
      await rows.createQueryBuilder().insert().into('item', ['id']).values({ id: 2 }).execute();
      await rows.query('INSERT INTO item (id) VALUES (3)');
      expect(await rows.countBy({ at: new Date(instant) })).toBe(3);
    });

    it('takes the current day and time from the local clock', async () => {
      const rows = await open({
        at: { type: 'timestamp', default: () => 'now()' },
        midnight: { type: 'timestamp', default: () => 'CURRENT_DATE' },
        day: { type: 'date', default: () => 'now()' },
        clock: { type: 'time', default: () => 'CURRENT_TIME' },
        changed: { type: 'time', nullable: true },
        created: { type: 'date', createDate: true },
      });
      await rows.insert({ id: 1, changed: () => 'CURRENT_TIMESTAMP' });
      const { at, ...rest } = await rows.findOneByOrFail({ id: 1 });
      const [day, clock] = (at as Date).toLocaleString('sv').split(' ');
      expect(rest).toEqual({
        id: 1,
        midnight: new Date(`${day}T00:00`),
        day,
        clock,
        changed: clock,
        created: day,
      });
      expect(await rows.countBy({ created: day })).toBe(1);
    });

    it('gives a key its default if an insert omits the column', async () => {
      const rows = await open({
        id: { type: 'int', primary: true, default: 7 },
        n: { type: 'int' },
      });
      await rows
        .createQueryBuilder()
        .insert()
        .into('item', ['n'])
        .values({ n: 1 })
        .orIgnore()
        .execute();
      expect(await rows.find()).toEqual([{ id: 7, n: 1 }]);
    });

    it('needs no migration for a table that has the defaults in UTC', async () => {
      const columns = {
        at: { type: 'timestamp', default: '2020-01-01' },
        day: { type: 'date', default: () => 'now()' },
      } as const;
      const rows = await open(columns, { synchronize: false });
      await rows.query(`CREATE TABLE "item" ("id" integer PRIMARY KEY NOT NULL,
        "at" datetime(+3) NOT NULL DEFAULT ('2020-01-01 00:00:00.000'), "day" date(+0) NOT NULL DEFAULT (date('now')))`);
      const { upQueries } = await rows.manager.dataSource.driver.createSchemaBuilder().log();
      expect(upQueries).toEqual([]);
      expect(await rows.save({ id: 1 })).toMatchObject({ at: new Date(2020, 0, 1) });
      await rows
        .createQueryBuilder()
        .insert()
        .into('item', ['id'])
        .values([{ id: 2 }, { id: 3 }])
        .execute();
      expect(await rows.countBy({ at: '2020-01-01' })).toBe(3);
    });
  });
});
