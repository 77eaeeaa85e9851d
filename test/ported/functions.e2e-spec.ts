/** ROUND(), casts to text and the other SQL that `portedFrom` rewrites give the result of the real database. */
import * as fc from 'fast-check';
import { Like } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { type Options, PRICE } from './columns.fixture.js';
import { type Comparison, comparisonsWith, show } from './comparison.fixture.js';
import { SERVERS_ARE_INSTALLED } from './servers.fixture.js';
import type { Call, Tables } from './tables.fixture.js';

const ROWS = 100 * Number(process.env['FUZZ_RUNS'] ?? 1);

const decimals = (digits: number, scale: number): fc.Arbitrary<string> =>
  fc
    .tuple(fc.constantFrom('', '-'), fc.stringMatching(new RegExp(`^[0-9]{1,${digits}}$`)))
    .map(([sign, units]) => `${sign}${units}e-${scale}`);

/** Every other value is half of a unit of the previous place. */
const halves = (digits: number, scale: number): fc.Arbitrary<string> =>
  fc.oneof(
    decimals(digits, scale),
    decimals(digits - 1, scale).map((it) => it.replace('e', '5e')),
    decimals(digits - 2, scale).map((it) => it.replace('e', '50e')),
  );

const TIMES = fc.oneof(
  fc.date({ min: new Date('1990-01-01'), max: new Date('2037-01-01'), noInvalidDate: true }),
  fc.constantFrom('2026-03-01T02:00:00Z', '2026-07-01T23:30:00.5Z').map((it) => new Date(it)),
);

const WORDS = fc.string({ unit: fc.constantFrom(...'a1,: "\\/\né{['), maxLength: 5 });
const { DOCUMENTS } = fc.letrec((tie) => ({
  DOCUMENTS: fc.dictionary(WORDS, tie('value'), { maxKeys: 3, noNullPrototype: true }),
  value: fc.oneof(
    { maxDepth: 2 },
    fc.constantFrom(null, true, -7, 2.5),
    WORDS,
    fc.array(tie('value'), { maxLength: 3 }),
    tie('DOCUMENTS'),
  ),
}));

const select = async (t: Tables, sql: string, a?: unknown): Promise<unknown[]> => {
  const query = t.select().select(sql, 'x').setParameters({ a });
  const rows = await (
    /(?:AVG|SUM)\(/.test(sql)
      ? query.groupBy('(i.id - 1) - (i.id - 1) % 4').orderBy('MIN(i.id)')
      : query.orderBy('i.id')
  ).getRawMany();
  return rows.map(({ x }) => x);
};
/** The drivers return a decimal as a string. */
const toNumbers = (values: unknown[]): unknown[] =>
  values.map((it) => (it === null ? it : Number(it) + 0));
const numbers: Call = (t, sql, a) => select(t, sql, a).then(toNumbers);
const plain: Call = async (t, sql) => {
  const rows: { x: unknown }[] = await t.source.query(`SELECT ${sql} x FROM item i ORDER BY id`);
  return toNumbers(rows.map(({ x }) => x));
};
const assign: Call = (t, sql) => t.assign(sql).then(() => undefined);
const where: Call = async (t, sql, a) => (await t.where(sql, { a })).length;

/** Includes errors, because a failure on both sides would count as agreement. */
async function differences(on: Comparison, rows: unknown[], call: Call, ...operands: unknown[]) {
  const errors: unknown[] = [];
  const checked: Call = (...args) => call(...args).catch((error) => errors.push(error));
  const mismatches = await on.run(rows, { name: call.name, call: checked, operands });
  return [...errors, ...mismatches].map(show);
}

describe.skipIf(!SERVERS_ARE_INSTALLED).each([
  ['postgres', 'UTC'],
  ['postgres', 'America/St_Johns'],
  ['mysql', 'Europe/Berlin'],
  ['mariadb', 'UTC'],
  ['mariadb', 'Asia/Kolkata'],
] as const)('functions ported from %s, in %s', (server, zone) => {
  const open = comparisonsWith(server, zone);
  const isPostgres = server === 'postgres';
  const text = (sql: string): string => `CAST(${sql} AS ${isPostgres ? 'text' : 'char'})`;
  const concat = (...values: string[]): string =>
    isPostgres ? values.join(' || ') : `CONCAT(${values.join()})`;
  const rowsOf = async (values: fc.Arbitrary<unknown>) => [
    null,
    ...(await fc.sample(values, { numRuns: ROWS })),
  ];
  const decimal = (precision: number, scale: number): Options => ({ ...PRICE, precision, scale });

  it.each([
    [decimal(12, 2), halves(4, 2)],
    [decimal(12, 2), halves(10, 2)],
    [decimal(20, 8), halves(11, 3)],
  ])('rounds decimals of %j', async (column, values) => {
    await using on = await open(column, false);
    const rows = ['10.50', '-10.50', '1000000.05', ...(await rowsOf(values))];
    const products = ['i.v', 'i.v * 1.19', 'i.v * 19 / 100', 'i.v / 2', 'i.v - i.v * 0.95'];
    for (const value of products) {
      for (const digits of [1, 2, -1]) {
        expect(await differences(on, rows, numbers, `ROUND(${value}, ${digits})`)).toEqual([]);
        expect(await differences(on, rows, plain, `ROUND(${value}, ${digits})`)).toEqual([]);
      }
      expect(await differences(on, rows, numbers, `ROUND(${value})`)).toEqual([]);
    }
    for (const value of ['AVG(i.v)', 'SUM(i.v) * 0.5', '(i.v - 1000000) / 2', 'i.v * 1.1 * 5'])
      expect(await differences(on, rows, numbers, `ROUND(${value}, 2)`)).toEqual([]);
    expect(await differences(on, rows, plain, 'ROUND(i.v, 8)')).toEqual([]);
    expect(await differences(on, rows, numbers, 'ROUND(i.v * 0.5, :a)', 2)).toEqual([]);
    expect(await differences(on, rows, select, text('ROUND(i.v * 1.19, 2)'))).toEqual([]);
    expect(await differences(on, rows, assign, 'ROUND(v * 1.19, 2)')).toEqual([]);
  });

  it('agrees with the calls in a CHECK and a view that a migration has created', async () => {
    await using on = await open(PRICE, false);
    const gross = 'ROUND(v * 1.19, 2)';
    const stored: Call = async (t) => {
      await t.source.query(
        `CREATE TABLE copy (v decimal(14, 2), gross decimal(14, 2), CHECK (gross = ${gross}))`,
      );
      await t.source.query(`INSERT INTO copy (v, gross) SELECT v, ${gross} FROM item`);
      await t.source.query(`CREATE VIEW totals AS SELECT id, ${gross} AS x FROM item`);
      const equal = await where(
        t,
        'ROUND(i.v * 1.19, 2) = (SELECT x FROM totals t WHERE t.id = i.id)',
      );
      return [equal, await numbers(t, 'ROUND(i.v * 0.19, 2)')];
    };
    expect(await differences(on, ['10.50', ...(await rowsOf(halves(4, 2)))], stored)).toEqual([]);
  });

  const PRINTED: [Options, fc.Arbitrary<unknown>][] = [
    [PRICE, halves(10, 2)],
    [decimal(10, 0), decimals(10, 0)],
    [decimal(36, 18), fc.oneof(decimals(15, 1), decimals(15, 9), decimals(15, 18))],
    [{ type: 'double precision' }, decimals(12, 3).map((it) => Number(it) + 0)],
    [{ type: isPostgres ? 'real' : 'float' }, decimals(6, 2).map((it) => Number(it) + 0)],
    [{ type: Boolean }, fc.boolean()],
    [{ type: 'date' }, fc.constantFrom('2026-03-01', '1999-12-31')],
    [{ type: 'time', precision: 3 }, fc.constantFrom('09:30:00', '10:00:00.25')],
    [{ type: Date, precision: 3 }, TIMES],
    [{ type: Date, precision: 6 }, fc.constantFrom('2026-03-01 08:00:00', '2026-07-01 23:59:59')],
    [
      { type: isPostgres ? 'timestamptz' : 'datetime' },
      TIMES.map((it) => new Date(it.setMilliseconds(0))),
    ],
    ...(isPostgres
      ? (['jsonb', 'json'] as const).map((type): (typeof PRINTED)[0] => [{ type }, DOCUMENTS])
      : [[{ type: 'set', enum: ['a', 'b0'] }, fc.subarray(['a', 'b0'])] as (typeof PRINTED)[0]]),
  ];

  it.each(PRINTED)('prints %j', async (column, values) => {
    await using on = await open(column, false);
    const rows = await rowsOf(values);
    expect(await differences(on, rows, select, text('i.v'))).toEqual([]);
    expect(
      await differences(on, rows, select, `CAST(i.v AS ${isPostgres ? 'varchar' : 'char'}(4))`),
    ).toEqual([]);
    for (const term of ['0', '.50', '-03-01 0', ':00', ', 2', '": ', '1:', ' "a', '\\\\'])
      expect(
        await differences(on, rows, where, `LOWER(${text('i.v')}) LIKE :a`, `%${term}%`),
      ).toEqual([]);
  });

  it.each(PRINTED.filter(([{ type }]) => !isPostgres || !/json|Boolean/.test(String(type))))(
    'concatenates %j',
    async (column, values) => {
      await using on = await open(column, false);
      const rows = await rowsOf(values);
      expect(await differences(on, rows, select, concat("'<'", 'i.v', "'>'"))).toEqual([]);
      const search = `${text('i.v')} LIKE ${concat("'%'", ':a')}`;
      expect(await differences(on, rows, where, search, '0')).toEqual([]);
    },
  );

  it.each(isPostgres ? [] : PRINTED)('searches %j without a cast', async (column, values) => {
    await using on = await open(column, false);
    const rows = await rowsOf(values);
    expect(await differences(on, rows, where, 'i.v LIKE :a', '%0')).toEqual([]);
    expect(await differences(on, rows, (t) => t.find(Like('%0')))).toEqual([]);
  });

  it('prints computed decimals', async () => {
    await using on = await open(PRICE, false);
    const rows = await rowsOf(halves(6, 2));
    for (const value of [
      'i.v * 3',
      'i.v - 0.1 - 0.2',
      'SUM(i.v)',
      'SUM(i.id)',
      '-i.v',
      'ROUND(i.v)',
    ])
      expect(await differences(on, rows, select, text(value))).toEqual([]);
    expect(await differences(on, rows, select, concat('i.id * i.v', "' EUR'"))).toEqual([]);
  });

  it('uses the local day of a timestamp, and accepts the usual substitutes for NULL', async () => {
    await using on = await open({ type: Date, precision: 3 }, false);
    const rows = [
      new Date('2026-02-28T23:30Z'),
      new Date('2026-03-01T01:00Z'),
      ...(await rowsOf(TIMES)),
    ];
    expect(await differences(on, rows, select, text('DATE(i.v)'))).toEqual([]);
    expect(await differences(on, rows, select, text('CURRENT_DATE'))).toEqual([]);
    expect(await differences(on, rows, where, 'i.v >= (SELECT s.day FROM sample s)')).toEqual([]);
    const limits = isPostgres ? ['infinity', '-infinity'] : [];
    for (const limit of [...limits, '9999-12-31 23:59:59', '1000-01-01']) {
      expect(
        await differences(
          on,
          rows,
          where,
          `COALESCE(i.v, '${limit}') > :a`,
          new Date('2026-03-01'),
        ),
      ).toEqual([]);
      expect(await differences(on, rows, where, 'i.v < :a', limit)).toEqual([]);
    }
    expect(await differences(on, rows, assign, 'DATE(v)')).toEqual([]);
    // PostgreSQL assigns no text to a timestamp.
    const noon = isPostgres ? 'v' : "CONCAT(DATE(v), ' 12:00:00')";
    expect(await differences(on, rows, assign, noon)).toEqual([]);
  });

  it('reads a backslash in a pattern as an escape', async () => {
    await using on = await open({ type: String }, false);
    const rows = ['a_b', 'axb', 'a\\b', '10%', '100'];
    for (const pattern of ['a\\_b', '%\\%', '%\\\\%'])
      expect(await differences(on, rows, where, 'i.v LIKE :a', pattern)).toEqual([]);
    expect(
      await differences(on, rows, where, String.raw`i.v NOT LIKE 'a\\_b' AND i.v NOT LIKE '%\%'`),
    ).toEqual([]);
    expect(await differences(on, rows, where, "i.v LIKE :a ESCAPE '!'", 'a!_b')).toEqual([]);
  });
});
