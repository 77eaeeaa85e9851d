/** Contract: a range of times visits about the rows that it finds, with any index, and finds every stored form. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import {
  Between,
  EntitySchema,
  type EntitySchemaIndexOptions,
  In,
  IsNull,
  LessThan,
  LessThanOrEqual,
  MoreThan,
  type ObjectLiteral,
  type Repository,
} from 'typeorm';
import { describe, expect, it } from 'vitest';
import type { QueryMessage } from '../../src/sql/rewrites/query-channel.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

type Samples = Repository<ObjectLiteral>;

const id = { type: 'integer', primary: true } as const;
const minute = (count: number): Date => new Date(Date.UTC(2026, 0, 31, 0, count));
/** A function, because TypeORM applies a transformer to the operator itself. */
const tenMinutes = () => Between(minute(600), minute(609));

function entities(indices: EntitySchemaIndexOptions[] = [], isSeconds = false): EntitySchema[] {
  const transformer = {
    to: (date: Date) => date.getTime() / 1000,
    from: (seconds: number) => new Date(seconds * 1000),
  };
  const columns = {
    id,
    device: { type: 'integer', nullable: true },
    note: { type: 'text', nullable: true },
    at: { type: Date, ...(isSeconds && { transformer }) },
  } as const;
  return [
    new EntitySchema<ObjectLiteral>({ name: 'sample', columns, indices }),
    new EntitySchema<ObjectLiteral>({ name: 'device', columns: { id } }),
  ];
}

/** Two devices with a sample for each minute of a day. */
const rowsSql = (time: string): string => `INSERT INTO sample (device, at)
  WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 2879)
  SELECT i % 2 + 1, strftime('${time}', '2026-01-31', (i / 2) || ' minutes') FROM n`;

const joined = (samples: Samples) =>
  samples.manager.createQueryBuilder('device', 'd').select('s.id');
const bounds = { from: minute(600), to: minute(609) };

/** Each query needs at most 20 rows. */
const QUERIES: Record<string, (samples: Samples, where: ObjectLiteral) => Promise<unknown>> = {
  between: (samples, where) => samples.findBy({ ...where, at: tenMinutes() }),
  upper: (samples, where) => samples.findBy({ ...where, at: LessThan(minute(10)) }),
  lower: (samples, where) => samples.findBy({ ...where, at: MoreThan(minute(1430)) }),
  list: (samples, where) => samples.countBy({ ...where, device: In([1, 2]), at: tenMinutes() }),
  latest: (samples, where) =>
    samples.findOne({
      where: { ...where, at: LessThanOrEqual(minute(600)) },
      order: { at: 'DESC' },
    }),
  next: (samples, where) =>
    samples.find({ where: { ...where, at: MoreThan(minute(600)) }, order: { at: 'ASC' }, take: 5 }),
  row: (samples, where) =>
    samples
      .createQueryBuilder('s')
      .where(where)
      .andWhere('(s.at, s.id) < (:to, 5)', bounds)
      .orderBy('s.at', 'DESC')
      .limit(5)
      .getMany(),
  'range in ON': (samples) =>
    joined(samples)
      .leftJoin('sample', 's', 's.device = d.id AND s.note IS NULL AND s.at BETWEEN :from AND :to')
      .where('d.id = 1', bounds)
      .getRawMany(),
  'range in WHERE': (samples) =>
    joined(samples)
      .leftJoin('sample', 's', 's.device = d.id')
      .where('d.id = 1 AND s.note IS NULL AND s.at BETWEEN :from AND :to', bounds)
      .getRawMany(),
  'join by the key': (samples, where) =>
    samples
      .createQueryBuilder('s')
      .leftJoin('device', 'd', 'd.id = s.id')
      .where({ ...where, at: LessThan(minute(10)) })
      .getMany(),
  update: (samples, where) => samples.update({ ...where, at: tenMinutes() }, { note: null }),
  delete: (samples, where) => samples.delete({ ...where, at: LessThan(minute(10)) }),
};

async function sentBy(query: () => Promise<unknown>): Promise<QueryMessage> {
  const messages: QueryMessage[] = [];
  const listener = (message: unknown): void => void messages.push(message as QueryMessage);
  subscribe('microcluster:query', listener);
  await query().finally(() => unsubscribe('microcluster:query', listener));
  return messages.find(({ sentSql }) => sentSql.includes('sample')) as QueryMessage;
}

describe.each(ENGINES.slice(0, 1))('the cost of a range of times', (engine) => {
  const databases = databasesOn(engine);

  /** The function that it returns counts the rows that a query and its subqueries visit on better-sqlite3. */
  async function open(schemas: EntitySchema[], statements: string[]) {
    const source = await databases.open({ entities: schemas });
    const tables = await source.query('SELECT sql FROM sqlite_master WHERE sql IS NOT NULL');
    const copy = new Database(':memory:');
    for (const { sql } of tables) copy.exec(sql);
    for (const sql of [...statements, 'INSERT INTO device VALUES (1), (2)']) copy.exec(sql);
    let visits = 0;
    copy.function('visit', { varargs: true }, () => (visits += 1));
    return async (query: (samples: Samples) => Promise<unknown>): Promise<number> => {
      const { sentSql, parameters } = await sentBy(() => query(source.getRepository('sample')));
      const statement = copy.prepare(
        sentSql.replaceAll(/(?<!list(?:\.name\))?) (WHERE|ON) /g, ' $1 visit(at) AND '),
      );
      visits = 0;
      statement[statement.reader ? 'all' : 'run'](...parameters);
      return visits;
    };
  }

  const STORED = '%Y-%m-%d %H:%M:%f';

  describe.each([
    ['the usual form', STORED],
    ['ISO text', '%Y-%m-%dT%H:%M:%fZ'],
    ["a transformer's seconds", '%s'],
  ])('stored as %s', (_, format) => {
    it.each([
      ['(at)', true],
      ['(device, at)', true],
      ['(at)', false],
      ['(device, at DESC)', false],
      ['(device, at) WHERE note IS NULL', false],
    ])('is that of its rows with the index %s, declared: %s', async (index, isDeclared) => {
      const indices = isDeclared ? [{ columns: index.slice(1, -1).split(', ') }] : [];
      const visitsOf = await open(entities(indices, format === '%s'), [
        rowsSql(format),
        ...(isDeclared ? [] : [`CREATE INDEX added ON sample ${index}`]),
      ]);
      for (const [name, query] of Object.entries(QUERIES)) {
        // A fragment's Date is not the transformer's form.
        if (format === '%s' && /row|range/.test(name)) continue;
        const where = { device: 1, note: IsNull() };
        expect.soft(await visitsOf((it) => query(it, where)), name).toBeLessThan(60);
      }
    });
  });

  const alternatives = (length: number) =>
    Array.from({ length }, (_, device) => ({ device, at: tenMinutes() }));

  it.each([
    [20, false],
    [100, true],
  ])('is that of its rows among %i alternatives, declared: %s', async (count, isDeclared) => {
    const visitsOf = await open(entities(isDeclared ? [{ columns: ['device', 'at'] }] : []), [
      rowsSql(STORED),
      ...(isDeclared ? [] : ['CREATE INDEX added ON sample (device, at)']),
    ]);
    expect(await visitsOf((it) => it.findBy(alternatives(count).toReversed()))).toBeLessThan(60);
  });

  it('includes a limited number of lookups for an index that is not declared', async () => {
    const source = await databases.open({ entities: entities() });
    const { sentSql } = await sentBy(() => source.manager.findBy('sample', alternatives(100)));
    expect(sentSql.split('pragma_index_list').length).toBeLessThan(70);
  });

  it('includes no probe without a usable index', async () => {
    const visitsOf = await open(entities(), [
      rowsSql(STORED),
      'CREATE INDEX other ON sample (device, at)',
    ]);
    const where = { at: Between(minute(0), minute(9)) };
    expect(await visitsOf((it) => it.findOne({ where, order: { id: 'ASC' } }))).toBe(1);
  });

  it('includes no probe for each joined row if the index does not need the join', async () => {
    const visitsOf = await open(entities(), [
      rowsSql('%Y-%m-%dT%H:%M:%fZ'),
      'CREATE INDEX added ON sample (at)',
    ]);
    const query = (samples: Samples) =>
      samples
        .createQueryBuilder('s')
        .leftJoinAndSelect('device', 'd', 'd.id = s.device')
        .where('s.at > :from', { from: minute(1430) });
    // Each of the 20 rows is counted in its join and in its condition.
    expect(await visitsOf((it) => query(it).getRawMany())).toBeLessThan(45);
  });

  it('includes no probe if the statement names a composite key', async () => {
    const columns = {
      device: id,
      taken: { type: Date, primary: true },
      at: { type: Date },
    } as const;
    const [, device] = entities();
    const visitsOf = await open(
      [new EntitySchema<ObjectLiteral>({ name: 'sample', columns }), device],
      [
        `INSERT INTO sample WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 999)
          SELECT 1, strftime('${STORED}', '2026-01-31', i || ' minutes'), '2026-01-31 00:00:00.000' FROM n`,
        'CREATE INDEX added ON sample (at)',
      ],
    );
    const query = (samples: Samples) =>
      samples
        .createQueryBuilder('s')
        .where('s.device = 1 AND s.taken = :from AND s.at < :to', bounds);
    expect(await visitsOf((it) => query(it).getMany())).toBe(1);
  });

  it('is that of its rows if an index has the columns of a row value', async () => {
    const visitsOf = await open(entities([{ columns: ['device', 'at'] }]), [rowsSql(STORED)]);
    const query = (samples: Samples) =>
      samples.createQueryBuilder('s').where('(s.device, s.at) < (1, :t)', { t: minute(10) });
    expect(await visitsOf((it) => query(it).getMany())).toBeLessThan(60);
  });
});

describe.each(ENGINES)('a range of mixed forms on $name', (engine) => {
  const databases = databasesOn(engine);
  const FORMS: ((iso: string) => string)[] = [
    (iso) => iso,
    (iso) => iso.replace('.000', ''),
    (iso) => iso.replace('T', ' ').slice(0, 23),
    (iso) => iso.replace('T', ' ').slice(0, 19),
    (iso) => iso.replace('T00:00:00.000Z', ''),
  ];
  const RANGES = ['s.at < :a', 's.at <= :a', ':a < s.at', 's.at >= :a', 's.at BETWEEN :a AND :b'];
  /** Each is a join's condition and a WHERE clause, in which `?` is the range. */
  const CONTEXTS = [
    ['s.device = d.id', '?'],
    ['s.device = d.id', 'd.id = 2 AND ?'],
    ['s.device = 1', '?'],
    ['s.device = d.id AND ?', 's.note IS NULL'],
    ['s.device = d.id', 's.device = 1 AND s.id > 2 OR ?'],
    ['s.device = d.id', 's.device = 1 AND (s.id = 2 OR ? AND s.id BETWEEN 1 AND 4)'],
    ['s.device = d.id', 'NOT (s.device = 1 AND ?)'],
    ['1', 'NOT s.device = 1 AND (?) AND s.device IN (1, 2)'],
  ] as const;

  it('finds the rows that a comparison of the instants finds', async () => {
    const source = await databases.open({ entities: entities() });
    await source.query('CREATE INDEX added ON sample (device, at)');
    await source.query('INSERT INTO device VALUES (1), (2)');
    const time = fc.integer({ min: -1, max: 5 }).map((it) => minute(it * 360));
    const row = fc.tuple(fc.constantFrom(1, 2, 3, null), time, fc.constantFrom(...FORMS));
    const property = fc.asyncProperty(
      fc.array(row, { minLength: 4, maxLength: 8 }),
      fc.record({ a: time, b: time }),
      fc.constantFrom(...RANGES),
      async (rows, parameters, range) => {
        await source.query('DELETE FROM sample');
        await source.query(
          `INSERT INTO sample (device, at) VALUES ${rows.map(() => '(?, ?)').join()}`,
          rows.flatMap(([device, date, form]) => [device, form(date.toISOString())]),
        );
        const instants = range.replaceAll(/s\.at|:[ab]/g, 'julianday($&)');
        for (const [on, where] of CONTEXTS) {
          for (const [from = '', to = ''] of ['ds', 'sd']) {
            const [found, expected] = await Promise.all(
              [range, instants].map((sql) =>
                source
                  .createQueryBuilder(from === 's' ? 'sample' : 'device', from)
                  .select(['s.id', 'd.id'])
                  .leftJoin(to === 's' ? 'sample' : 'device', to, on.replace('?', sql))
                  .where(where.replace('?', sql), parameters)
                  .orderBy('s.id, d.id')
                  .getRawMany(),
              ),
            );
            expect(found, `${from} ON ${on} WHERE ${where}`).toEqual(expected);
          }
        }
      },
    );
    await fc.assert(property, { seed: 1, numRuns: Number(process.env['FUZZ_RUNS'] ?? 25) });
  });
});
