/** Contract: values, operators and ordering with `portedFrom`. The group `ported` compares them with real servers. */
import { describe, expect, it } from 'vitest';
import {
  ArrayContains,
  Between,
  EntitySchema,
  type EntitySchemaColumnOptions,
  ILike,
  In,
  LessThan,
  Like,
  MoreThanOrEqual,
  Not,
  type ObjectLiteral,
  Raw,
} from 'typeorm';
import type { PortedFrom } from '../../src/index.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

type Options = EntitySchemaColumnOptions;

const MONEY: Options = { type: 'decimal', precision: 12, scale: 2 };
const LEVEL: Options = { type: 'enum', enum: ['low', 'medium', 'high'] };
const TEXT: Options = { type: 'varchar' };
const UUID = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
const MORNING = new Date('2026-03-01T08:00:00Z');
const EVENING = new Date('2026-03-01T20:00:00Z');

/** A column, a value, and what is read back. */
const STORED: [PortedFrom, Options, unknown, unknown][] = [
  ['postgres', MONEY, 1.005, '1.01'],
  ['mysql', { type: 'decimal' }, '-2.5', '-3'],
  ['postgres', { type: 'bigint' }, 5, '5'],
  ['mysql', { type: 'int' }, 1.5, 2],
  ['postgres', { type: 'real' }, 1e-45, 1e-45],
  ['postgres', { type: 'boolean' }, 'true', true],
  ['postgres', { type: 'uuid' }, UUID.toUpperCase(), UUID],
  ['postgres', { type: 'uuid', array: true }, [UUID.toUpperCase(), null], [UUID, null]],
  ['postgres', { type: 'date' }, '2026-03-01T00:00:00.000Z', '2026-03-01'],
  ['postgres', { type: 'time' }, '9:30', '09:30:00'],
  ['mysql', { type: 'datetime' }, new Date(MORNING.getTime() - 300), MORNING],
  ['postgres', { type: 'char', length: 4 }, 'ab', 'ab  '],
  ['postgres', { type: 'jsonb' }, '12', '12'],
];

const REJECTED: [PortedFrom, Options, unknown, string][] = [
  [
    'postgres',
    { type: 'decimal', precision: 20, scale: 8 },
    '123456789012.12345678',
    '15 significant digits',
  ],
  ['postgres', MONEY, '12,50', 'a decimal number'],
  ['postgres', { type: 'smallint' }, 70_000, 'from -32768 to 32767'],
  ['postgres', { type: 'date' }, '2026-02-31', 'a valid date'],
  ['mysql', TEXT, 'a'.repeat(256), 'at most 255 characters'],
  ['mysql', { type: 'uuid', generated: 'uuid' }, `{${UUID}}`, 'at most 36 characters'],
];

/** A column, its rows, a condition, and the ids that it selects. */
const CONDITIONS: [PortedFrom, Options, unknown[], unknown, number[]][] = [
  ['postgres', TEXT, ['keep_1', 'keep21', 'KEEP_1'], Not(Like('keep\\_%')), [2, 3]],
  ['postgres', TEXT, ['[a]*?', 'a12'], Like('[a]*?'), [1]],
  ['postgres', TEXT, ['Émile', 'Emile'], ILike('émi_e'), [1]],
  ['mysql', TEXT, ['Émile', 'Emile', 'Amile'], Like('emi%'), [1, 2]],
  ['mysql', TEXT, ['Abc', 'Москва', 'x'], In(['aBC', 'москва']), [1, 2]],
  ['mysql', { ...TEXT, unique: true }, ['Émile', 'émile'], 'émile', [2]],
  ['mysql', { ...TEXT, unique: true }, ['Émile', 'x', null], Not('émile'), [2]],
  ['mysql', { ...TEXT, collation: 'utf8mb4_bin' }, ['Abc', 'abc'], Like('a%'), [2]],
  ['postgres', LEVEL, ['low', 'medium', 'high'], MoreThanOrEqual('medium'), [2, 3]],
  ['postgres', LEVEL, ['low', null], Not(LessThan('low')), [1]],
  [
    'postgres',
    { type: 'date' },
    ['2026-03-01', '2026-03-03'],
    Between(new Date(2026, 2, 1), new Date(2026, 2, 2)),
    [1],
  ],
  [
    'postgres',
    { type: 'timestamptz' },
    [MORNING, EVENING],
    Raw((v) => `:noon < ${v}`, { noon: '2026-03-01T12:00Z' }),
    [2],
  ],
  ['postgres', { type: 'text', array: true }, [['a', null]], ArrayContains(['a', null]), []],
];

/** A column, its value, an expression, and the result or the error. */
const COMPUTED: [PortedFrom, Options, unknown, string, unknown][] = [
  ['postgres', MONEY, '10.00', 'v * 15 / 100', '1.50'],
  ['postgres', MONEY, '0.30', 'v - 0.1', '0.20'],
  ['postgres', MONEY, '1.00', 'v + 0.005', '1.01'],
  ['postgres', MONEY, '9999999999.99', 'v + 0.01', /below 1e10/],
  ['postgres', { type: 'numeric' }, '1000000.1', 'v - 1000000', '0.1'],
  ['mysql', { type: 'decimal', precision: 36, scale: 18 }, '1', 'v + 0.500000000000000000', '1.5'],
  ['postgres', { type: 'numeric' }, '1', 'v / 3', /15 significant digits/],
  [
    'postgres',
    { type: 'numeric', precision: 36, scale: 18 },
    '1',
    'v + 1e-18',
    /15 significant digits/,
  ],
  ['postgres', { type: 'bigint' }, '9223372036854775806', 'v + 1', '9223372036854775807'],
  ['postgres', { type: 'bigint' }, '9223372036854775807', 'v + 1', /an integer from/],
  ['mysql', { type: 'int', unsigned: true }, 0, 'v - 1', /from 0 to/],
  ['postgres', { ...TEXT, length: 3 }, 'ab', 'v || v', /at most 3 characters/],
  ['postgres', { type: 'date' }, '2026-03-01', 'v + 1', /a valid date/],
];

describe.each(ENGINES)('queries of a ported application on $name', (engine) => {
  const databases = databasesOn(engine);

  async function open(portedFrom: PortedFrom | undefined, column: Options, values: unknown[] = []) {
    const entity = new EntitySchema<ObjectLiteral>({
      name: 'item',
      columns: {
        id: { type: Number, primary: true, generated: true },
        v: { nullable: true, ...column },
      },
      relations: { parent: { type: 'many-to-one', target: 'item' } },
    });
    const dataSource = await databases.open({
      entities: [entity],
      ...(portedFrom && { portedFrom }),
    });
    const items = dataSource.getRepository(entity);
    await items.insert(values.map((v) => ({ v })));
    return items;
  }

  it.each(STORED)('%s: stores in %j the value %j', async (database, column, value, expected) => {
    const items = await open(database, column, [value]);
    expect(await items.find()).toEqual([{ id: 1, v: expected }]);
    const { upQueries } = await items.manager.dataSource.driver.createSchemaBuilder().log();
    expect(upQueries).toEqual([]);
  });

  it.each(REJECTED)(
    '%s: rejects a value that %j cannot hold',
    async (database, column, v, message) => {
      const items = await open(database, column);
      await expect(items.insert({ v })).rejects.toThrow(message);
    },
  );

  it.each(CONDITIONS)(
    '%s: selects and deletes from %j with %j',
    async (database, column, values, v, ids) => {
      const items = await open(database, column, values);
      const found = await items.find({ where: { v }, order: { id: 'ASC' } });
      expect(found.map(({ id }) => id)).toEqual(ids);
      expect(await items.delete({ v })).toMatchObject({ affected: ids.length });
    },
  );

  it.each(COMPUTED)(
    '%s: updates %j from %j to %s',
    async (database, column, value, sql, expected) => {
      const items = await open(database, column, [value, null]);
      const outcome = await items.updateAll({ v: () => sql }).then(() => 'updated', String);
      expect(outcome).toMatch(expected instanceof RegExp ? expected : 'updated');
      expect(await items.countBy({ v: expected instanceof RegExp ? value : expected })).toBe(1);
    },
  );

  it('evaluates an assigned expression once for each row', async () => {
    const items = await open('mysql', TEXT, ['a', 'a']);
    await items.updateAll({ v: () => 'hex(randomblob(16))' });
    expect(new Set((await items.find()).map(({ v }) => v)).size).toBe(2);
  });

  it.each([
    ['postgres', ['low', 'medium', 'high']],
    ['mysql', [null, 'low', 'medium']],
  ] as const)(
    '%s: sorts enums and NULL, also in a page with a join',
    async (database, expected) => {
      const items = await open(database, LEVEL, ['high', null, 'low', 'medium']);
      const page = await items.find({ relations: { parent: true }, order: { v: 'ASC' }, take: 3 });
      expect(page.map(({ v }) => v)).toEqual(expected);
    },
  );

  it("returns raw rows in the driver's types, and adds decimals exactly", async () => {
    const items = await open('postgres', MONEY, ['0.10', '0.20']);
    expect([await items.sum('v'), await items.average('v')]).toEqual([0.3, 0.15]);
    const totals = items
      .createQueryBuilder('i')
      .select('SUM(i.v)')
      .addSelect('COUNT(*)', 'n')
      .groupBy('i.parent')
      .having('SUM(i.v) = :sum AND COUNT(*) > :n', { sum: '0.3', n: '1' });
    expect(await totals.getRawMany()).toEqual([{ sum: '0.30', n: '2' }]);
    expect(await (await totals.stream()).toArray()).toEqual([{ sum: '0.30', n: '2' }]);
  });

  it('converts parameters in subqueries, lists and row values', async () => {
    const items = await open('postgres', { type: 'timestamptz' }, [MORNING, EVENING]);
    const at = MORNING.toISOString();
    const count = (sql: string) =>
      items
        .createQueryBuilder('i')
        .where(sql, { at, list: [at], id: '1' })
        .getCount();
    expect(await count('i.v>:at')).toBe(1);
    expect(await count('i.v NOT IN (:...list)')).toBe(1);
    expect(await count('(i.v, i.id) > (:at, :id)')).toBe(1);
    expect(await count('i.id IN (SELECT id FROM item AS other WHERE other.v = :at)')).toBe(1);
    expect(await count("i.v = :at AND instr(:at, 'T') > 0")).toBe(1);
    await expect(count('i.v = :missing')).rejects.toThrow('no value for :missing');
  });

  it('rejects fragments that SQLite would evaluate differently', async () => {
    const query = (await open('postgres', LEVEL)).createQueryBuilder('i');
    await expect(query.where('i.v > :v', { v: 'low' }).getMany()).rejects.toThrow('MoreThan()');
  });

  describe.each([undefined, 'postgres', 'mysql'] as const)('with portedFrom %s', (database) => {
    it.each([Date, 'datetime', 'date', 'time', 'timetz', 'timestamp'] as const)(
      'rejects an invalid date for %s',
      async (type) => {
        const items = await open(database, { type }, [null]);
        const v = new Date('nonsense');
        await expect(items.save({ v })).rejects.toThrow(/valid (?:date|time)/);
        await expect(items.update(1, { v })).rejects.toThrow(/valid (?:date|time)/);
        await expect(items.findBy({ v })).rejects.toThrow(/valid (?:date|time)/);
      },
    );

    it('rejects distinctOn()', async () => {
      const query = (await open(database, TEXT)).createQueryBuilder('i').distinctOn(['i.v']);
      await expect(query.getMany()).rejects.toThrow('distinctOn()');
      await expect(query.getCount()).rejects.toThrow('distinctOn()');
    });
  });
});
