/** Contract: a number in a query builder means what it means on better-sqlite3, where TypeORM writes it into the SQL. */
import { DataSource, EntitySchema, type ObjectLiteral, type SelectQueryBuilder } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { databasesOn, ENGINES } from './engines.fixture.js';

const entities = [
  new EntitySchema<ObjectLiteral>({
    name: 'item',
    columns: { id: { type: 'integer', primary: true }, n: { type: 'integer' } },
    indices: [{ columns: ['n'], unique: true, where: 'id > 2' }],
  }),
];
const ROWS = 'INSERT INTO item VALUES (1, 30), (2, 10), (3, 20), (4, 10)';

type Builder = SelectQueryBuilder<ObjectLiteral>;
const select = (db: DataSource): Builder =>
  db.createQueryBuilder('item', 'item').select('id').addSelect('n').setParameters({ two: 2 });

const CHANGES: Record<string, (builder: Builder) => Builder> = {
  'a string': (it) => it.addSelect("date('2026-01-09', '-:two days')", 'day'),
  'a quoted name': (it) => it.addSelect('n', 'column:two'),
  'a comment': (it) => it.comment('page :two').where('id > :two'),
  'ORDER BY': (it) => it.orderBy(':two', 'DESC').addOrderBy('id'),
  'ORDER BY in parentheses': (it) => it.orderBy('(+:two) COLLATE NOCASE').addOrderBy('id'),
  'ORDER BY with an operator': (it) => it.orderBy('n % :two').addOrderBy('id', 'DESC'),
  'GROUP BY': (it) => it.select('count(*)', 'rows').addSelect('n').groupBy(':two'),
  'a subquery': (it) => it.where('id = (SELECT id FROM (SELECT id, n FROM item ORDER BY :two, 1))'),
  'a longer number': (it) => it.where('n > 1:two AND n * 0.:two > 4.5'),
  'a longer name': (it) => it.addSelect('n AS n:two'),
  'a column without an alias': (it) => it.addSelect('n * :two'),
  'several such columns': (it) =>
    it.select([':two', 'n IS DISTINCT FROM :two', ':two + item.n', 'CASE WHEN n THEN :two END']),
  'such a column after DISTINCT': (it) => it.select(":two || 'a' COLLATE NOCASE").distinct(),
  'an alias without AS': (it) => it.select(['n * :two a', '(:two) "b"', ':two IS NULL c']),
  'a window': (it) => it.addSelect('count(*) OVER (ORDER BY :x)', 'c').setParameter('x', 'x'),
  'a type': (it) => it.addSelect('CAST(n AS decimal(9, :two))', 'cast'),
  'likelihood()': (it) => it.where('likelihood(id > 1, :half)', { half: 0.5 }),
  'a sign': (it) => it.where('id > - :less', { less: -2 }),
};

describe.each(ENGINES)('numbers in the SQL of a builder on $name', (engine) => {
  const databases = databasesOn(engine);

  async function open(options = {}) {
    const db = await databases.open({ entities, ...options });
    await db.query(ROWS);
    return db;
  }

  it('give the results of better-sqlite3', async () => {
    const options = { database: ':memory:', entities, synchronize: true };
    const oracle = await new DataSource({ type: 'better-sqlite3', ...options }).initialize();
    onTestFinished(() => oracle.destroy());
    await oracle.query(ROWS);
    const db = await open();

    for (const [name, change] of Object.entries(CHANGES)) {
      const expected = await change(select(oracle)).getRawMany();
      expect.soft(await change(select(db)).getRawMany().catch(String), name).toEqual(expected);
    }
  });

  it.each([
    'PRAGMA index_info(:two)',
    'CREATE TABLE other (n integer DEFAULT :two)',
    'INSERT INTO item VALUES (5, 20) ON CONFLICT (n) WHERE id > :two DO NOTHING',
  ])('work in %s', async (sql) => {
    const db = await open();
    const runner = db.createQueryRunner();
    onTestFinished(() => runner.release());

    await expect(
      runner.query(...db.driver.escapeQueryWithParameters(sql, { two: 2 }), true),
    ).resolves.toBeDefined();
  });

  it.each([undefined, 'postgres', 'mysql'])('sort, or are refused, from %s', async (portedFrom) => {
    const db = await open({ portedFrom });
    const sorted = (column) => select(db).orderBy(':column').setParameters({ column }).getRawMany();

    expect((await sorted(2)).map(({ n }) => n)).toEqual([10, 10, 20, 30]);
    await expect(sorted('n')).rejects.toThrow(/:column.*orderBy\(\)/);
  });

  async function openEvents(portedFrom?: string) {
    const columns = {
      id: { type: 'integer', primary: true },
      at: { type: Date },
      title: { type: 'text' },
    } as const;
    const event = new EntitySchema({ name: 'event', columns });
    const db = await databases.open({ entities: [event], portedFrom });
    await db.query(
      "INSERT INTO event VALUES (1, '2026-01-01 10:00:00.000', 'a:id'), (2, '2026-01-03 10:00:00.000', '')",
    );
    return () => db.createQueryBuilder('event', 'e').setParameter('t', Date.UTC(2026, 0, 2));
  }

  it('are converted wherever they can be bound', async () => {
    const events = await openEvents();

    for (const column of [
      'count(*) FILTER (WHERE e.at > :t)',
      'count(*) FILTER (WHERE e.at > :t) later',
      '(SELECT sum((SELECT x.at > :t)) FROM event x) AS later',
      '(WITH w AS MATERIALIZED (SELECT 1 FROM event x WHERE x.at > :t) SELECT count(*) FROM w)',
    ])
      expect.soft(Object.values(await events().select(column).getRawOne()), column).toEqual([1]);
  });

  it.each(['postgres', 'mysql'])('stay out of quotes and stay bound, from %s', async (from) => {
    const events = await openEvents(from);

    for (const id of [2, '2'])
      expect(await events().where("e.title = 'a:id' OR e.id = :id", { id }).getCount()).toBe(2);
    expect(await events().select(':k v').setParameter('k', 5).getRawOne()).toEqual({ v: 5 });
    await expect(events().select('e.at > :t').getRawOne()).rejects.toThrow('valid date');
  });

  it('names another value within a string', async () => {
    const builder = select(await open()).where("date('now', '-:days days')", { days: '7' });

    await expect(builder.getRawMany()).rejects.toThrow("'-' || :days || ' days'");
  });

  it('never start a comment', async () => {
    const builder = select(await open()).where('id = 1-:less AND n = 20', { less: -2 });

    expect(await builder.getRawMany()).toEqual([{ id: 3, n: 20 }]);
  });

  it('names the column of a statement that ends with a semicolon', async () => {
    const db = await open();
    const query = db.driver.escapeQueryWithParameters('SELECT 1 + :two;', { two: 2 });
    expect(await db.query(...query)).toEqual([{ '1 + 2': 3 }]);
  });
});
