/** Contract: without `portedFrom`, a number or a date is stored and compared exactly, or the statement is rejected. */
import * as fc from 'fast-check';
import {
  ArrayContains,
  Between,
  Column,
  Entity,
  In,
  Index,
  IsNull,
  LessThan,
  LessThanOrEqual,
  ManyToOne,
  MoreThan,
  MoreThanOrEqual,
  Not,
  type ObjectLiteral,
  PrimaryColumn,
  Raw,
  type Repository,
  UpdateDateColumn,
  ViewColumn,
  ViewEntity,
} from 'typeorm';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { parameterizedSql } from '../../src/typeorm/compat/display-sql.js';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { formatDecimal } from '../../src/typeorm/values/decimal.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const nullable = true;

@Entity('item')
class Item {
  @PrimaryColumn('integer') id!: number;
  @Column('decimal', { precision: 38, scale: 18, nullable }) balance!: string;
  @Column('decimal', { precision: 10, scale: 2, nullable }) price!: number;
  @Column('numeric', { nullable }) amount!: string;
  @Column('dec', { precision: 38, scale: 18, nullable }) fixed!: string;
  @Column('decimal', { array: true, nullable }) prices!: number[];
  @Column('bigint', { nullable }) serial!: string;
  @Column('bigint', { nullable }) millis!: number;
  @Column('integer', { nullable }) size!: number;
  @Column({ type: Number, nullable }) count!: number;
  @Column('varchar', { length: 3, nullable }) label!: string;
  @Index() @Column({ type: Date, nullable }) at!: Date;
  @Column('timestamp', { nullable }) stamp!: Date;
  @Column('date', { nullable }) day!: string;
  @Column('date', { utc: true, nullable }) utcDay!: string;
  @Column('time', { nullable }) clock!: string;
}

@Entity('note')
class Note {
  @PrimaryColumn('integer') id!: number;
  @Column('text') text!: string;
  @UpdateDateColumn() updated!: Date;
}

@Entity('shift')
class Shift {
  @PrimaryColumn('date') day!: string;
  @Column('text', { nullable }) name!: string;
}

@Entity('task')
@Index(['due'], { unique: true })
class Task {
  @PrimaryColumn('integer') id!: number;
  @ManyToOne(() => Shift) shift!: Shift;
  @Column('date', { nullable }) due!: string;
}

@ViewEntity('recent', { expression: 'SELECT id, at AS time, date(at) AS day FROM item' })
class Recent {
  @ViewColumn() id!: number;
  @ViewColumn() time!: Date;
  @ViewColumn() day!: Date;
}

const LONG = '1234567.123456789012345678';
const NOON = new Date('2026-01-31T12:00:00Z');

/** A column, a value, and what is read or why the value is rejected. */
const WRITES: [string, unknown, unknown][] = [
  ['balance', LONG, /item.balance needs at most 15 significant digits/i],
  ['balance', '89014103211118510720', /15 significant digits/],
  ['balance', '1e-400', /15 significant digits/],
  ['balance', '1e4000', /15 significant digits/],
  ['balance', '1.500000000000000000', 1.5],
  ['balance', '12345678901234567.00', '12345678901234567'],
  ['balance', '0.30000000000000004', 0.1 + 0.2],
  ['fixed', LONG, /15 significant digits/],
  ['fixed', '0.100000000000000006', '0.100000000000000006'],
  ['price', 1 / 3, 1 / 3],
  ['price', '123456789012.345', 123456789012.345],
  ['price', '9007199254740993', /declare the property as bigint/],
  ['serial', '9223372036854775807', '9223372036854775807'],
  ['serial', '9223372036854775808', /to 9223372036854775807/],
  ['serial', '-100000000000000000000', /to 9223372036854775807/],
  ['serial', '9007199254740993.5', /15 significant digits/],
  ['millis', 2n ** 53n + 1n, /declare the property as bigint/],
  ['size', 1e19, /to 9223372036854775807/],
  ['size', 2 ** 40 + 0.5, 2 ** 40 + 0.5],
  ['count', 1.5, /whole number.*'double'/],
  ['count', '1.5', /whole number/],
  ['count', '2.0', 2],
  ['price', '1,50', /needs a number/],
  ['size', 'abc', /needs a number/],
  ['label', 'longer than declared', 'longer than declared'],
  ...['at', 'stamp'].flatMap((name): [string, unknown, unknown][] => [
    [name, '2026-01-31T12:00:00.000Z', NOON],
    [name, '2026-01-31T17:30+05:30', NOON],
    [name, '2026-01-31 12:00:00 GMT', NOON],
    [name, 'Feb 30, 2026', /a valid date/],
    [name, '2026-02-30 12:00:00 GMT', /a valid date/],
    [name, '2026-01-31T07:00:00.5', new Date(NOON.getTime() + 500)],
    [name, 'Sat, 31 Jan 2026 12:00:00 GMT', NOON],
    [name, '2026-02-31T12:00:00Z', /a valid date/],
    [name, '03/01/2026', /a valid date/],
    [name, new Date('+012026-01-31T12:00:00Z'), /year/],
  ]),
  ['at', NOON.getTime(), NOON],
  ['day', NOON.getTime(), /a Date or a string/],
  ['at', '2026-01-31', new Date('2026-01-31T00:00Z')],
  ['day', '2026-01-31T23:00:00.000Z', '2026-01-31'],
  ['day', '2026-1-5', '2026-01-05'],
  ['day', new Date('2026-02-01T01:00Z'), '2026-01-31'],
  ['utcDay', new Date('2026-02-01T01:00Z'), '2026-02-01'],
  ['day', '2026-02-29', /a valid date/],
  ['day', new Date('+012026-01-31T12:00:00Z'), /year/],
];

/** A column, its value, an increment, and the result or why it is rejected. */
const INCREMENTS: [string, unknown, number | string, unknown][] = [
  ['price', 0.1, 0.2, 0.3],
  ['price', 0.3, -0.1, 0.2],
  ['price', 1 / 3, 1, 1 / 3 + 1],
  ['price', 1, 1 / 3, 1 / 3 + 1],
  ['balance', 1000, 8.38271195459306, 1000 + 8.38271195459306],
  ['balance', 0.233072624650352, 100, 0.233072624650352 + 100],
  ['balance', 0.233072624650352, '100', /15 significant digits/],
  ['price', null, 1, null],
  ['price', 2 ** 53, 1, /declare the property as bigint/],
  ['balance', '0.000000000000000001', '0.000000000000000002', 3e-18],
  ['balance', '1234567.5', '0.000000000001', /15 significant digits/],
  ['balance', '1', LONG, /15 significant digits/],
  ['balance', '9007199254740993', 2, '9007199254740995'],
  ['balance', '9007199254740993', 0.5, /15 significant digits/],
  ['amount', '1234567.5', '0.000000001234', /15 significant digits/],
  ['amount', '9223372036854775807', 1, /15 significant digits/],
  ['serial', '9223372036854775806', 1, '9223372036854775807'],
  ['serial', '1', '9007199254740993', '9007199254740994'],
  ['serial', '9223372036854775807', 1, /to 9223372036854775807/],
  ['millis', 2 ** 53, 1, /declare the property as bigint/],
  ['size', 1, 0.5, 1.5],
  ['count', 1, 0.5, /whole number/],
];

const isRejected = (row: unknown[]): boolean => row.at(-1) instanceof RegExp;

// The engines read the zone when they start.
beforeAll(() => void vi.stubEnv('TZ', 'America/New_York'));
afterAll(() => void vi.unstubAllEnvs());

describe.each(ENGINES)('exact values on $name', (engine) => {
  const databases = databasesOn(engine);
  let source: DqliteDataSource;
  let items: Repository<ObjectLiteral>;

  beforeAll(async () => {
    source = await databases.open({ entities: [Item, Note, Shift, Task, Recent] });
    items = source.getRepository(Item);
  });
  beforeEach(() => items.clear());

  const read = async (name: string): Promise<unknown> => (await items.findOneBy({ id: 1 }))?.[name];
  const idsOf = (rows: ObjectLiteral[]): unknown[] => rows.map(({ id }) => id).toSorted();
  const find = (where: ObjectLiteral) => items.findBy(where).then(idsOf);
  const where = (sql: string, parameters = {}) =>
    items.createQueryBuilder('i').where(sql, parameters).getMany().then(idsOf);

  /** Each way to give the row 1 a value. The row exists, and the value is NULL, when each is yielded. */
  async function* writesOf(name: string, value: unknown): AsyncGenerator<() => Promise<unknown>> {
    const row = { id: 1, [name]: value };
    const update = () => items.createQueryBuilder().update();
    for (const write of [
      () => items.save({ ...row }),
      () => items.delete(1).then(() => items.insert({ ...row })),
      () => items.update(1, row),
      () => items.upsert({ ...row }, ['id']),
      () => source.batch([update().set({ label: 'a' }), update().set(row)]),
      () =>
        update()
          .set({ [name]: () => ':value' })
          .setParameters({ value })
          .execute(),
    ]) {
      await items.upsert({ id: 1, [name]: null }, ['id']);
      yield write;
    }
  }

  it.each(WRITES.filter((it) => !isRejected(it)))(
    'writes and finds %s = %s',
    async (name, value, expected) => {
      for await (const write of writesOf(name, value)) {
        await write();
        expect(await read(name)).toEqual(expected);
        expect(await find({ [name]: value })).toEqual([1]);
        expect(await where(`i.${name} = :value`, { value })).toEqual([1]);
      }
    },
  );

  it.each(WRITES.filter(isRejected))('rejects %s = %s', async (name, value, reason) => {
    for await (const write of writesOf(name, value)) {
      await expect(write()).rejects.toMatchObject({
        driverError: {
          code: 'INVALID_PARAMETER',
          message: expect.stringMatching(reason as RegExp),
        },
      });
      expect(await find([{ [name]: Not(IsNull()) }, { label: 'a' }])).toEqual([]);
    }
  });

  it('rejects a long decimal in an array, a literal and a condition', async () => {
    await items.insert({ id: 1, balance: Number(LONG) });
    for (const statement of [
      () => items.update(1, { prices: [LONG] }),
      () => items.update(1, { balance: () => LONG }),
      () => items.insert({ id: 2, balance: () => `'${LONG}'` }),
      () => items.delete({ balance: LONG }),
      () => find({ balance: Not(In(['1', LONG])) }),
      () => where('i.balance = :limit', { limit: LONG }),
    ])
      await expect(statement()).rejects.toThrow('15 significant digits');
  });

  it('checks one fragment among many rows or alternatives', async () => {
    const ids = [1, 2, 3, 4, 5, 6];
    await items.insert(ids.map((id) => ({ id, balance: '1' })));
    for (const odd of ids) {
      const rows = ids.map((id) => ({ id: id + 6, balance: id === odd ? () => LONG : '1' }));
      await expect(items.insert(rows)).rejects.toThrow('15 significant digits');
      const balance = Raw((it) => `${it} = '${LONG}'`);
      const alternatives = ids.map((id) => ({ id: In(ids), ...(id === odd && { balance }) }));
      await expect(find(alternatives)).rejects.toThrow('15 significant digits');
    }
  });

  it('compares with a bound that has too many digits', async () => {
    await items.insert([-1 / 3, 0, 1 / 3].map((balance, id) => ({ id, balance })));
    for (const [limit, above] of [
      ['0.33333333333333330001', []],
      ['0.33333333333333329999', [2]],
      ['-0.33333333333333329999', [1, 2]],
      ['-0.33333333333333330001', [0, 1, 2]],
      ['1e-400', [2]],
    ] as const) {
      expect(await find({ balance: MoreThan(limit) }), limit).toEqual(above);
      expect(await where('i.balance >= :limit', { limit }), limit).toEqual(above);
    }
  });

  it('keeps the parameters of a find serializable', () => {
    const query = items.createQueryBuilder().where({ serial: '9007199254740993' });
    expect(JSON.stringify(query.getQueryAndParameters()[1])).toBe('["9007199254740993"]');
  });

  it.each(INCREMENTS)('adds to %s = %s the value %s', async (name, value, step, expected) => {
    const update = items
      .createQueryBuilder()
      .update({ [name]: () => `${name} + :step` })
      .setParameters({ step });
    for (const add of [
      () => items.increment({ id: 1 }, name, step),
      () => source.batch([update]),
    ]) {
      await items.upsert({ id: 1, [name]: value }, ['id']);
      const before = await read(name);
      const outcome = await add().then(
        () => 'added',
        (error) => `${error.driverError.code} ${error.message}`,
      );
      expect(outcome).toMatch(
        expected instanceof RegExp ? new RegExp(`^INVALID_PARAMETER.*${expected.source}`) : 'added',
      );
      expect(await read(name)).toBe(expected instanceof RegExp ? before : expected);
    }
  });

  it('subtracts any decimals of up to 14 digits exactly', async () => {
    const units = fc.bigInt(-(10n ** 14n), 10n ** 14n);
    await fc.assert(
      fc.asyncProperty(units, units, fc.integer({ min: 0, max: 18 }), async (a, b, scale) => {
        const text = (value: bigint): string => formatDecimal({ units: value, scale });
        await items.upsert({ id: 1, balance: text(a) }, ['id']);
        await items.decrement({ id: 1 }, 'balance', text(b));
        expect(await find({ balance: text(a - b) })).toEqual([1]);
      }),
      { numRuns: Number(process.env['FUZZ_RUNS'] ?? 40) },
    );
  });

  it('rejects any expression that overflows an integer', async () => {
    await items.insert({ id: 1, serial: 2n ** 62n });
    await expect(items.update(1, { serial: () => 'max(0, serial * 2)' })).rejects.toThrow(
      'to 9223372036854775807',
    );
  });

  it('leaves the meaning of an expression alone', async () => {
    await items.insert([1, 2].map((id) => ({ id, size: 7, price: 0.1 })));
    await items.updateAll({
      size: () => 'size / -2.0',
      price: () => 'price * 3',
      serial: () => 'random()',
    });
    expect(await find({ size: -3.5, price: 0.1 * 3 })).toEqual([1, 2]);
    expect(await find({ serial: await read('serial') })).toEqual([1]);
  });

  describe.each(['at', 'stamp'])('a condition on the column %s', (name) => {
    // The rows 2 and 3 have the same time, as TypeORM and as CURRENT_TIMESTAMP store it.
    beforeEach(() =>
      source.query(`INSERT INTO item (id, ${name}) VALUES (1, '2026-01-31 11:59:59.999'),
        (2, '2026-01-31 12:00:00.000'), (3, '2026-01-31 12:00:00'), (4, '2026-01-31 12:00:00.001')`),
    );

    it.each([
      NOON,
      '2026-01-31T12:00:00.000Z',
      '2026-01-31T13:00:00+01:00',
      '2026-01-31T07:00',
      '2026-01-31 12:00:00.000Z',
      '1769860800',
    ])('compares the instant of %s', async (t) => {
      for (const [operator, sql, ids] of [
        [t, '= :t', [2, 3]],
        [Not(t), '<> :t', [1, 4]],
        [In([t]), 'IN (:...list)', [2, 3]],
        [Not(In([t])), 'NOT IN (:t, :t)', [1, 4]],
        [LessThan(t), '< :t', [1]],
        [LessThanOrEqual(t), '<= :t', [1, 2, 3]],
        [MoreThan(t), '> :t', [4]],
        [MoreThanOrEqual(t), '>= :t', [2, 3, 4]],
        [Between(t, t), 'BETWEEN :t AND :t', [2, 3]],
        [Not(Between(t, t)), 'NOT BETWEEN :t AND :t', [1, 4]],
      ] as const) {
        const parameters = { t, list: [t] };
        expect(await find({ [name]: operator }), sql).toEqual(ids);
        expect(await where(`i.${name} ${sql}`, parameters), sql).toEqual(ids);
        expect(await find({ [name]: Raw((it) => `${it} ${sql}`, parameters) })).toEqual(ids);
      }
      expect(await where(`:t = i.${name}`, { t })).toEqual([2, 3]);
      expect(await where(`:t > i.${name}`, { t })).toEqual([1]);
      expect(await where(`(i.${name}, i.id) > (:t, 3)`, { t })).toEqual([4]);
      expect(await where(`(i.${name}, i.id) > (:t, 2)`, { t })).toEqual([3, 4]);
      expect(await where(`(1, i.${name}, i.id) < (1, :t, 3)`, { t })).toEqual([1, 2]);
      expect(await where(`i.${name} IS :t`, { t })).toEqual([2, 3]);
      expect(await where(`:t BETWEEN i.${name} AND i.${name}`, { t })).toEqual([2, 3]);
      expect(await where(`datetime(i.${name}) < :t`, { t })).toEqual([1]);
      expect(await where(`:t < (SELECT min(${name}) FROM item)`, { t })).toEqual([]);
      expect(await where(`coalesce(i.${name}, i.${name}) > :t`, { t })).toEqual([4]);
      expect(await items.delete({ [name]: LessThan(t) })).toMatchObject({ affected: 1 });
    });

    it('reads a literal and the stored text as UTC', async () => {
      expect(await where(`i.${name} > '2026-01-31T12:00:00Z'`)).toEqual([4]);
      expect(await where(`i.${name} = '2026-01-31 12:00:00'`)).toEqual([2, 3]);
      for (const t of ['2026-01-31 12:00:00.000', '2026-01-31 12:00:00', '2026-01-31 12:00'])
        expect(await where(`i.${name} > :t`, { t })).toEqual([4]);
      expect(await where(`i.${name} != '' AND i.${name} LIKE :t`, { t: '%.001' })).toEqual([4]);
    });

    it('accepts a bound that is not a time', async () => {
      expect(await where(`:t = '' OR i.${name} >= :t`, { t: '' })).toHaveLength(4);
      expect(await where(`i.${name} >= :t`, { t: '2026-01' })).toHaveLength(4);
      expect(await find({ [name]: Between('', '2026-02-31T00:00Z') })).toHaveLength(4);
      expect(await where(`i.${name} <= :t`, { t: '2026-02-31' })).toHaveLength(4);
      expect(await where(`i.${name} < :t`, { t: '2025-11-31 23:59:59' })).toEqual([]);
    });

    it.each([
      ['2026-01-31T08:00:00.000Z', '2026-01-31T12:00:00.000Z', '2026-01-31T15:00:00.000Z'],
      ['2026-01-31 08:00:00.000', '2026-01-31T12:00:00Z', '2026-01-31 15:00:00'],
      ['2026-01-31 22:00:00-05:00', '2026-01-31 23:00:00-05:00', '2026-01-31 23:30:00-05:00'],
      ['2026-02-01T01:00:00+09:00', '2026-02-01T02:00:00+09:00', '2026-02-01T03:00:00+09:00'],
      ['2026-01-31 12:00:00.123', '2026-01-31 12:00:00.123456789', '2026-01-31 12:00:00.123999'],
      ['1769846400', '1769860800', '1769860801'],
    ])('compares rows that SQL has stored as %s, %s and %s', async (...times) => {
      await items.clear();
      await source.query(`INSERT INTO item (id, ${name}) VALUES (1, ?), (2, ?), (3, ?)`, times);
      const [, t] = times;
      expect(await where(`i.${name} > :t`, { t })).toEqual([3]);
      expect(await where(`i.${name} <= :t`, { t })).toEqual([1, 2]);
      expect(await where(`i.${name} >= '${t}'`)).toEqual([2, 3]);
      expect(await where(`i.${name} = :t`, { t })).toEqual([2]);
      if (!t.endsWith('Z')) return;
      expect(await find({ [name]: LessThan(NOON) })).toEqual([1]);
      expect(await find({ [name]: Between(NOON, NOON) })).toEqual([2]);
      expect(await find({ [name]: NOON })).toEqual([2]);
    });

    it('compares a time beyond the stored years, and rejects an invalid one', async () => {
      expect(await find({ [name]: LessThan(new Date(8.64e15)) })).toHaveLength(4);
      await expect(find({ [name]: MoreThan('yesterday') })).rejects.toThrow('a valid date');
      await expect(where(`i.${name} < :t`, { t: '31.01.2026' })).rejects.toThrow('a valid date');
    });
  });

  it('rejects text without a zone where it could have two meanings', async () => {
    const t = '2026-01-31 12:00:00';
    for (const statement of [
      () => items.save({ id: 1, at: t }),
      () => items.insert({ id: 1, stamp: t }),
      () => items.update(1, { stamp: '2026-01-31' }),
      () => find({ stamp: t }),
      () => find({ stamp: LessThan('2026-01-31') }),
      () => where("i.at < '2026-01-31T12:00'"),
    ])
      await expect(statement()).rejects.toThrow('text with a zone');
  });

  it("reads the text of datetime('now') as UTC in a find and in an assignment", async () => {
    const t = '2026-01-31 12:00:00';
    await items.insert({ id: 1, at: NOON });
    expect(await find({ at: t })).toEqual([1]);
    await items.update(1, { at: null });
    await items
      .createQueryBuilder()
      .update({ at: () => ':t' })
      .setParameters({ t })
      .execute();
    expect(await read('at')).toEqual(NOON);
  });

  it('searches and sorts a range of times with its index', async () => {
    for (const at of [LessThan(NOON), Between(NOON, NOON)]) {
      const query = items.createQueryBuilder('i').where({ at }).orderBy('i.at', 'DESC');
      const { sql, values } = parameterizedSql(...query.getQueryAndParameters());
      const plan = JSON.stringify(await source.query(`EXPLAIN QUERY PLAN ${sql}`, [...values]));
      expect(plan).toMatch(/SEARCH i USING INDEX \w+ \([^)]*at<\?/);
      expect(plan).not.toMatch(/SCAN|TEMP B-TREE/);
    }
  });

  it('finds a day that an earlier release stored with a time', async () => {
    const t = '2026-01-31T10:00:00.000Z';
    await source.query("INSERT INTO item (id, day) VALUES (1, ?), (2, '2026-02-01')", [t]);
    expect(await find({ day: Between('2026-01-31T00:00Z', '2026-01-31T23:59Z') })).toEqual([1]);
    expect(await find({ day: MoreThan('2026-01-31') })).toEqual([2]);
    expect(await find({ day: Between('2026-02-01', '2026-02-31') })).toEqual([2]);
    expect(await where('(i.day, i.id) > (:t, 1)', { t })).toEqual([2]);
    expect(await where(':t BETWEEN i.day AND i.day', { t })).toEqual([1]);
  });

  it('keeps the time in a day that is a stored key, and drops it from a new key', async () => {
    const [shifts, tasks] = [source.getRepository(Shift), source.getRepository(Task)];
    const [old, added] = ['2026-01-31T10:00:00.000Z', '2026-02-01T10:00:00.000Z'];
    await source.query('INSERT INTO shift (day) VALUES (?)', [old]);
    await shifts.upsert(
      [old, added].map((day) => ({ day, name: 'new' })),
      ['day'],
    );
    const stored = await shifts.find({ order: { day: 'ASC' } });
    expect(stored).toEqual([old, '2026-02-01'].map((day) => ({ day, name: 'new' })));
    for (const day of [old, added, old]) await tasks.save({ id: 1, shift: { day } });
    expect(await tasks.countBy({ shift: { day: old } })).toBe(1);
    await source.query('UPDATE task SET due = ?', [old]);
    await source.batch([
      tasks.createQueryBuilder().insert().values({ id: 2, due: old }).orIgnore(),
    ]);
    expect(await tasks.count()).toBe(1);
  });

  it('compares a Date with the day or the time of day', async () => {
    const time = new Date('2026-02-01T01:00Z');
    await items.insert(['01-30', '01-31', '02-01'].map((it, id) => ({ id, day: `2026-${it}` })));
    await items.update(1, { clock: time });
    expect(await find({ day: MoreThanOrEqual(time) })).toEqual([1, 2]);
    expect(await where('i.day < :time', { time })).toEqual([0]);
    expect(await find({ day: Between('2026-01-31T10:00Z', '2026-01-31T11:00Z') })).toEqual([1]);
    expect(await find({ clock: time })).toEqual([1]);
  });

  it('sets the update date in an upsert, unless it is given', async () => {
    const notes = source.getRepository(Note);
    const old = { id: 1, text: 'old', updated: new Date(0) };
    await notes.upsert({ id: 1, text: 'first' }, ['id']);
    await notes.upsert({ ...old }, ['id']);
    expect(await notes.find()).toEqual([old]);
    await notes.upsert({ id: 1, text: 'new' }, ['id']);
    expect(await notes.countBy({ updated: MoreThan(old.updated) })).toBe(1);
  });

  it('keeps the update date of an unchanged row with skipUpdateIfNoValuesChanged', async () => {
    const notes = source.getRepository(Note);
    const old = { id: 1, text: 'old', updated: new Date(0) };
    const options = { conflictPaths: ['id'], skipUpdateIfNoValuesChanged: true };
    await notes.upsert({ ...old }, ['id']);
    await notes.upsert({ id: 1, text: 'old' }, options);
    expect(await notes.find()).toEqual([old]);
    await notes.upsert({ id: 1, text: 'new' }, options);
    expect(await notes.countBy({ updated: MoreThan(old.updated) })).toBe(1);
  });

  it('searches all dimensions of an array', async () => {
    await items.insert({
      id: 1,
      prices: [
        [1, 2],
        [3, 4],
      ],
    });
    expect(await find({ prices: ArrayContains([2, 3]) })).toEqual([1]);
  });

  it('follows a column through a view and a subquery', async () => {
    await items.insert({ id: 1, at: NOON });
    const recent = source.getRepository<ObjectLiteral>(Recent);
    const t = NOON.toISOString();
    expect(await recent.countBy({ time: t, day: '2026-01-31' })).toBe(1);
    expect(await recent.createQueryBuilder('r').where('r.time = :t', { t }).getCount()).toBe(1);
    expect(await recent.countBy([{ day: NOON }, { day: MoreThanOrEqual(t) }])).toBe(1);
    expect(await recent.countBy({ time: LessThanOrEqual(t), day: t })).toBe(1);
    const inner = items.createQueryBuilder('i').getQuery();
    const outer = source.createQueryBuilder().select('s.i_id').from(`(${inner})`, 's');
    expect(await outer.where('s.i_at = :t', { t }).getRawMany()).toEqual([{ i_id: 1 }]);
  });

  it('reads, finds and saves the values that earlier releases stored', async () => {
    await source.query(`INSERT INTO item (id, balance, fixed, serial, count, at, stamp, day, utcDay)
      VALUES (1, '${LONG}', 0.1, '89014103211118510720', 1.5, '2026-01-31', '2026-01-31T12:00:00Z',
        '2026-01-31T12:00:00.000Z', '')`);
    const stored = await source.query('SELECT * FROM item');
    const item = await items.findOneByOrFail({ id: 1 });
    expect(item).toMatchObject({
      balance: Number(LONG),
      serial: '89014103211118510000',
      count: 1,
      day: '2026-01-31T12:00:00.000Z',
    });
    for (const name of ['balance', 'fixed', 'serial', 'at', 'day', 'utcDay'])
      expect(await find({ [name]: item[name] }), name).toEqual([1]);
    expect(await where('i.stamp = :t', { t: '2026-01-31T12:00:00Z' })).toEqual([1]);
    await items.save({ ...item, label: 'new' });
    expect(await source.query('SELECT * FROM item')).toEqual([{ ...stored[0], label: 'new' }]);
    await items.increment({ id: 1 }, 'count', 1);
    await items.increment({ id: 1 }, 'balance', 1);
    expect(await items.findOneBy({ id: 1 })).toMatchObject({ count: 2, balance: Number(LONG) + 1 });
  });
});
