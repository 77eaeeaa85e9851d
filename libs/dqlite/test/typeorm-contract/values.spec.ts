/** Contract: an entity's values come back unchanged, for every type and on both engines. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Everything, LargeKey } from './entities.fixture.js';

const ALL_NULL = {
  flag: null,
  moment: null,
  precise: null,
  day: null,
  time: null,
  simpleJson: null,
  json: null,
  jsonb: null,
  list: null,
  bytes: null,
  large: null,
  millis: null,
  digits: null,
  counter: null,
  real: null,
  text: null,
};

describe.each(ENGINES)('values on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;

  beforeEach(async () => {
    dataSource = await databases.open({ entities: [Everything, LargeKey] });
  });

  it('keeps NULL in every type', async () => {
    const rows = dataSource.getRepository(Everything);
    await dataSource.query('INSERT INTO everything (id, jsonb) VALUES (1, NULL)');
    expect(await rows.findOneByOrFail({ id: 1 })).toEqual({ id: 1, ...ALL_NULL });
  });

  it('keeps a value of every type', async () => {
    const rows = dataSource.getRepository(Everything);
    const row = {
      id: 1,
      flag: false,
      moment: new Date('2026-01-02T03:04:05.678Z'),
      precise: new Date('1999-12-31T23:59:59.999Z'),
      day: '2026-01-31',
      time: '12:34:56',
      simpleJson: { a: [1, 'ü', null] },
      json: { nested: { deep: true }, "it's": '"' },
      jsonb: [{ "it's": '"' }, 'ü', null],
      list: ['x', 'y'],
      bytes: Buffer.from([0, 1, 254, 255]),
      large: 9_223_372_036_854_775_807n,
      millis: 1_700_000_000_123,
      digits: '-9223372036854775808',
      counter: '9007199254740993',
      real: 0.1 + 0.2,
      text: 'Grüße, "世界" 🎉\n',
    };
    await rows.insert(row);
    expect(await rows.findOneByOrFail({ id: 1 })).toEqual(row);
    await rows.save({ ...row, flag: true, bytes: Buffer.alloc(0), text: '', real: -1e300 });
    expect(await rows.findOneByOrFail({ id: 1 })).toEqual({
      ...row,
      flag: true,
      bytes: Buffer.alloc(0),
      text: '',
      real: -1e300,
    });
  });

  it('finds rows by dates, booleans and 64-bit integers', async () => {
    const rows = dataSource.getRepository(Everything);
    const moment = new Date('2026-01-02T03:04:05.678Z');
    await rows.insert([
      { id: 1, moment, flag: true, large: 2n ** 60n + 1n, digits: '9007199254740993' },
      { id: 2, moment: new Date(0), flag: false, large: 2n ** 60n, digits: '9007199254740992' },
    ]);
    expect(await rows.countBy({ moment })).toBe(1);
    expect(await rows.countBy({ flag: true })).toBe(1);
    expect((await rows.findOneByOrFail({ large: 2n ** 60n + 1n })).id).toBe(1);
    expect((await rows.findOneByOrFail({ digits: '9007199254740993' })).id).toBe(1);
    const [sum] = await dataSource.query(
      'SELECT sum(large) AS total, count(*) AS n FROM everything',
    );
    expect(sum).toEqual({ total: 2n ** 61n + 1n, n: 2 });
  });

  it('reads dates that SQL has stored as text, seconds or milliseconds', async () => {
    await dataSource.query(
      `INSERT INTO everything (id, moment) VALUES
        (1, CURRENT_TIMESTAMP), (2, '2020-01-02T03:04:05.123Z'), (3, strftime('%s', '2020-01-02')), (4, 1577923200),
        (5, 1577923200000)`,
    );
    const rows = await dataSource.getRepository(Everything).find({ order: { id: 'ASC' } });
    expect(rows.map(({ moment }) => moment)).toEqual([
      expect.any(Date),
      new Date('2020-01-02T03:04:05.123Z'),
      new Date('2020-01-02'),
      new Date('2020-01-02'),
      new Date('2020-01-02'),
    ]);
  });

  it('supports JSON as a default', async () => {
    const rows = dataSource.getRepository(Everything);
    expect(await rows.save({ id: 1 })).toMatchObject({ jsonb: { "it's": [1] } });
    expect(await rows.findOneByOrFail({ id: 1 })).toMatchObject({ jsonb: { "it's": [1] } });
  });

  it('supports 64-bit generated keys', async () => {
    const rows = dataSource.getRepository(LargeKey);
    await dataSource.query('INSERT INTO large_key (id, name) VALUES (?, ?)', [2n ** 60n, 'first']);
    const saved = await rows.save({ name: 'second' });
    expect(saved.id).toBe(2n ** 60n + 1n);
    expect(await rows.findOneByOrFail({ id: saved.id })).toEqual({ id: saved.id, name: 'second' });
    const { identifiers } = await rows.insert([{ name: 'a' }, { name: 'b' }]);
    expect(identifiers).toEqual([{ id: 2n ** 60n + 2n }, { id: 2n ** 60n + 3n }]);
  });

  it('returns large integers in a property declared number if they are exact', async () => {
    const rows = dataSource.getRepository(Everything);
    await rows.insert({ id: 1, millis: 2 ** 60 });
    expect((await rows.findOneByOrFail({ id: 1 })).millis).toBe(2 ** 60);
  });

  it('rejects an integer that would lose precision in a property declared number', async () => {
    await dataSource.query('INSERT INTO everything (id, millis) VALUES (1, ?)', [2n ** 60n + 1n]);
    await expect(dataSource.getRepository(Everything).find()).rejects.toMatchObject({
      code: 'MISUSE',
    });
  });

  it.each([
    ['text with a NUL character', 'a\0b'],
    ['NaN', Number.NaN],
    ['an integer of more than 64 bits', 2n ** 63n],
    ['an object', { a: 1 }],
    ['an invalid date', new Date(Number.NaN)],
  ])('rejects %s as a parameter', async (_, value) => {
    await expect(dataSource.query('SELECT ?', [value])).rejects.toMatchObject({
      driverError: { code: 'INVALID_PARAMETER' },
    });
  });

  it('accepts more parameters than SQLite can bind', async () => {
    const values = Array.from({ length: 40_000 }, (_, i) => `text ${i}`);
    const [row] = await dataSource.query(
      `SELECT count(*) AS n FROM (VALUES ${values.map(() => '(?)').join(', ')})`,
      values,
    );
    expect(row).toEqual({ n: 40_000 });
  });

  it('accepts parameters that a statement uses twice', async () => {
    const values = Array.from({ length: 300 }, (_, i) => `text ${i}`);
    const [row] = await dataSource.query(
      `SELECT ${values.map((_, i) => `?${i + 1}`).join(' || ')} = ${values.map((_, i) => `?${i + 1}`).join(' || ')} AS same`,
      values,
    );
    expect(row).toEqual({ same: 1 });
  });

  it('accepts more parameters than a server can bind', async () => {
    const values = Array.from({ length: 700 }, (_, i) =>
      [i, -i, i / 3, `t'${i}`, null, 2n ** 62n + BigInt(i), Buffer.from([i % 256])].at(i % 7),
    );
    const [row] = await dataSource.query(
      `SELECT * FROM (VALUES ${values.map(() => '(?)').join(', ')}) LIMIT 1`,
      values,
    );
    expect(row).toEqual({ column1: 0 });
    const rows: { column1: unknown }[] = await dataSource.query(
      `VALUES ${values.map(() => '(?)').join(', ')}`,
      values,
    );
    expect(rows.map(({ column1 }) => column1)).toEqual(values);
  });
});
