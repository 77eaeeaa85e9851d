/** Contract: `portedFrom` in the compound statements of applications, such as reports, views and paginated lists. */
import { beforeAll, describe, expect, it } from 'vitest';
import {
  ArrayContains,
  Brackets,
  type DataSource,
  EntitySchema,
  ILike,
  Like,
  MoreThan,
  Not,
  type ObjectLiteral,
} from 'typeorm';
import type { PortedFrom } from '../../src/index.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const MORNING = new Date(2026, 2, 1, 8);
const EVENING = new Date(2026, 2, 1, 20);
const PARAMETERS = { noon: '2026-03-01T12:00', one: '1', yes: 'true', list: [1, 3] };

const Sale = new EntitySchema<ObjectLiteral>({
  name: 'sale',
  columns: {
    id: { type: Number, primary: true, generated: true },
    total: { type: 'decimal', precision: 10, scale: 2 },
    status: { type: 'enum', enum: ['new', 'paid', 'done'], default: 'new' },
    at: { type: 'timestamp' },
    end: { type: 'timestamp', nullable: true },
    note: { type: String, nullable: true },
    tags: { type: 'text', array: true, nullable: true },
    gift: { type: Boolean, default: false },
    earlier: {
      type: Number,
      virtualProperty: true,
      query: (alias) => `SELECT COUNT(*) FROM sale x WHERE x.id < ${alias}.id`,
    },
  },
  indices: [{ columns: ['end'] }, { columns: ['note'] }],
  relations: { parent: { type: 'many-to-one', target: 'sale' } },
});

const Revenue = new EntitySchema<ObjectLiteral>({
  name: 'revenue',
  type: 'view',
  expression: 'SELECT status, SUM(total * id) AS amount FROM sale GROUP BY status',
  columns: { status: { type: String }, amount: { type: String } },
});

/** A condition, and the ids that it selects. */
const CONDITIONS: [string, number[]][] = [
  ['(:noon IS NULL OR s.at > ((:noon)))', [2, 3]],
  ['COALESCE(s.end, s.at) > :noon', [1, 2, 3]],
  ['s.gift = COALESCE(:yes, s.gift)', [2]],
  ['CASE s.gift WHEN :yes THEN s.at ELSE s.end END > :noon', [1, 2]],
  ["DATE(s.at, 'localtime') BETWEEN :noon AND DATE(:noon)", [1, 2, 3]],
  ['s.total / 2 > :one', [3]],
  ['s.total - 0.1 = 0.2', [2]],
  [':yes IN (SELECT gift FROM sale WHERE id = s.id)', [2]],
  ['s.id = (SELECT id FROM sale x ORDER BY x.end LIMIT 1)', [1]],
];

/** A select list, and the first row. */
const RESULTS: [PortedFrom, string, ObjectLiteral][] = [
  ['postgres', 'total myTotal, gift AS "myTotal"', { mytotal: '0.10', myTotal: false }],
  ['mysql', "total AS 'a', total 'b'", { a: '0.10', b: '0.10' }],
  ['postgres', 'CASE WHEN gift THEN NULL ELSE at END myTime', { mytime: MORNING }],
  ['postgres', '-total * 3 a, total * total + 1 b', { a: '-0.30', b: '1.0100' }],
  ['postgres', 'COALESCE(SUM(total), 0), SUM(DISTINCT total)', { coalesce: '10.95', sum: '10.95' }],
  ['mysql', 'SUM(CASE WHEN at > :noon THEN total ELSE 0 END) a', { a: '10.85' }],
  ['postgres', 'COUNT(*) FILTER (WHERE at > :noon) a', { a: '2' }],
  ['postgres', 'ROW_NUMBER() OVER (ORDER BY status) a', { a: '2' }],
  ['postgres', 'SUM(total) OVER (ORDER BY s.end ROWS 1 PRECEDING) a', { a: '0.10' }],
];

/** A query, and the values of its column `v`. */
const QUERIES: [PortedFrom, string, unknown[]][] = [
  ['postgres', 'SELECT id v, status FROM sale ORDER BY 2 LIMIT 1', [3]],
  [
    'postgres',
    'SELECT id v, (SELECT status FROM sale WHERE id = s.id AND at > :noon) o FROM sale s ORDER BY o LIMIT 1',
    [3],
  ],
  ['postgres', '(SELECT total v FROM sale WHERE id = 1)', ['0.10']],
  ['mysql', 'SELECT id v FROM sale WHERE id IN (:list)', [1, 3]],
  ['mysql', 'SELECT 1.5 v UNION ALL SELECT MAX(total) FROM sale', ['1.50', '10.55']],
  ['postgres', 'SELECT NULL v UNION SELECT at FROM sale ORDER BY v LIMIT 1', [MORNING]],
  ['mysql', 'SELECT status v FROM sale UNION SELECT status FROM sale ORDER BY v LIMIT 1', ['done']],
  [
    'postgres',
    'WITH RECURSIVE c(v, t) AS (SELECT id, at FROM sale WHERE id = 2 UNION SELECT id, at FROM sale, c WHERE id = v + 1 AND t > :noon) SELECT v FROM c',
    [2, 3],
  ],
];

describe.each(ENGINES)('statements of a ported application on $name', (engine) => {
  const databases = databasesOn(engine);
  let shared: Record<PortedFrom, DataSource>;

  async function open(portedFrom?: PortedFrom): Promise<DataSource> {
    const dataSource = await databases.open({
      entities: [Sale, Revenue],
      ...(portedFrom && { portedFrom }),
    });
    await dataSource.manager.insert(Sale, [
      { total: 0.1, status: 'paid', at: MORNING, end: EVENING, note: 'keep_1', tags: ['a'] },
      { total: 0.3, status: 'done', at: EVENING, note: 'Émile', gift: true, parent: { id: 1 } },
      { total: 10.55, status: 'new', at: EVENING },
    ]);
    return dataSource;
  }

  beforeAll(async () => {
    shared = { postgres: await open('postgres'), mysql: await open('mysql') };
  });

  const sales = (dataSource = shared.postgres) =>
    dataSource.createQueryBuilder(Sale, 's').setParameters(PARAMETERS);

  it.each(CONDITIONS)('compares in %s', async (condition, ids) => {
    const found = await sales().where(condition).orderBy('s.id').getMany();
    expect(found.map(({ id }) => id)).toEqual(ids);
  });

  it.each(RESULTS)('%s: selects %s', async (database, list, row) => {
    expect(await sales(shared[database]).select(list).orderBy('s.id').getRawOne()).toEqual(row);
  });

  it.each(QUERIES)('%s: selects from %s', async (database, sql, values) => {
    const query = shared[database].createQueryBuilder().select('q.v').from(`(${sql})`, 'q');
    expect(await query.setParameters(PARAMETERS).getRawMany()).toEqual(values.map((v) => ({ v })));
  });

  it.each([
    ['CAST(s.at AS date) = :noon', 'use date()'],
    ['s.end - s.at > :one', 'use julianday()'],
    ['s.status IN (SELECT status FROM sale UNION SELECT NULL ORDER BY 1)', 'by order'],
  ])('rejects %s', async (condition, advice) => {
    await expect(sales().where(condition).getMany()).rejects.toThrow(advice);
  });

  it('applies find operators within Brackets', async () => {
    const dataSource = await open('postgres');
    const joined = sales(dataSource).leftJoin('s.parent', 'p');
    expect(await joined.where(brackets({ parent: { status: MoreThan('new') } })).getCount()).toBe(
      1,
    );
    const deletion = sales(dataSource)
      .delete()
      .where(brackets({ note: Not(Like('keep\\_%')) }));
    expect(await deletion.execute()).toMatchObject({ affected: 1 });
  });

  it('applies array operators within Brackets without portedFrom', async () => {
    const query = sales(await open()).where(brackets({ tags: ArrayContains(['a']) }));
    expect(await query.getCount()).toBe(1);
  });

  it('keeps a condition whose operands are overwritten, as by nestjs-paginate', async () => {
    const query = sales();
    const condition = query['getWherePredicateCondition']('s.note', ILike('émi%'));
    Object.defineProperty(condition, 'parameters', { value: ['s.note', ':note'] });
    query.where(query['createWhereConditionExpression'](condition), { note: 'émi%' });
    expect(await query.getCount()).toBe(1);
  });

  it('derives the types of views and virtual columns from their SQL', async () => {
    const { manager } = shared.postgres;
    expect(await manager.countBy(Sale, { earlier: MoreThan('1') })).toBe(1);
    expect(
      await manager.find(Revenue, { where: { amount: MoreThan('0.5') }, order: { status: 'ASC' } }),
    ).toEqual([
      { status: 'new', amount: '31.65' },
      { status: 'done', amount: '0.60' },
    ]);
  });

  it.each([
    ['postgres', 3],
    ['mysql', 2],
  ] as const)('%s: counts %i rows if a selected column has NULL', async (database, count) => {
    expect(await shared[database].manager.count(Sale, { select: { id: true, note: true } })).toBe(
      count,
    );
  });

  it('returns SQL that can be embedded in plain SQL', async () => {
    const count = (sql: string, values?: unknown[]) =>
      shared.postgres.query(`SELECT COUNT(*) n FROM (${sql})`, values);
    expect(await count(...sales().where('s.at > :noon').getQueryAndParameters())).toEqual([
      { n: 2 },
    ]);
    expect(await count(sales().where("s.status = 'new'").getSql())).toEqual([{ n: 1 }]);
  });

  it('converts the rows of INSERT ... SELECT', async () => {
    const dataSource = await open('postgres');
    const rows = sales(dataSource).select('SUM(s.total) / 7, :noon, :yes');
    await dataSource
      .createQueryBuilder()
      .insert()
      .into(Sale, ['total', 'at', 'gift'])
      .valuesFromSelect(rows)
      .orIgnore()
      .execute();
    expect(
      await dataSource.manager.countBy(Sale, { total: '1.56', at: PARAMETERS.noon, gift: true }),
    ).toBe(1);
  });

  it('converts the parameters that CASE assigns', async () => {
    const dataSource = await open('postgres');
    await sales(dataSource)
      .update({ gift: () => 'CASE id WHEN :one THEN :yes ELSE gift END' })
      .execute();
    expect(await dataSource.manager.countBy(Sale, { gift: true })).toBe(2);
  });

  it.each(['postgres', 'mysql'] as const)(
    '%s: uses indexes to search and sort',
    async (database) => {
      const select = () => sales(shared[database]).select('s.total');
      for (const query of [
        select().where({ id: '1' }),
        select().where({ note: 'a' }),
        select().where('s.end > :noon'),
        select().orderBy({ 's.end': 'DESC', 's.id': 'DESC' }).limit(1),
      ]) {
        const [sql, values] = query.getQueryAndParameters();
        expect(await shared[database].query(`EXPLAIN QUERY PLAN ${sql}`, values)).toMatchObject([
          { detail: expect.stringMatching(/USING (?:INDEX|INTEGER PRIMARY KEY)/) },
        ]);
      }
    },
  );
});

function brackets(where: ObjectLiteral): Brackets {
  return new Brackets((builder) => builder.where(where));
}
