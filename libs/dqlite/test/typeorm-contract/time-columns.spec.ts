/** Contract: neither a transformer nor the name or the declaration of a column changes how times are compared. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import {
  Between,
  EntitySchema,
  type EntitySchemaColumnOptions,
  In,
  LessThan,
  LessThanOrEqual,
  MoreThan,
  MoreThanOrEqual,
  Not,
  type ObjectLiteral,
  type Repository,
  type ValueTransformer,
} from 'typeorm';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { quoteAlways } from '../../src/sql/sql-names.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const id = { type: 'integer', primary: true } as const;
/** In milliseconds, the first time is below 10^11. */
const TIMES = ['1971-01-31T06', '2026-01-31T06', '2026-01-31T12', '2026-01-31T23'].map(
  (it) => new Date(`${it}:00:00Z`),
);
const [, MORNING, NOON] = TIMES as [Date, Date, Date, Date];

function transformer<Stored>(
  to: (date: Date) => Stored,
  from: (stored: Stored) => Date,
): ValueTransformer {
  return { to: (date) => date && to(date), from: (stored) => stored && from(stored) };
}

const inUnit = (ms: number): ValueTransformer =>
  transformer(
    (date) => date.getTime() / ms,
    (count) => new Date(typeof count === 'number' ? Math.round(count * ms) : Number.NaN),
  );
const ISO = transformer(
  (date) => date.toISOString(),
  (text) => new Date(text),
);
const TRANSFORMERS = {
  seconds: inUnit(1000),
  milliseconds: inUnit(1),
  days: inUnit(86_400_000),
  nanoseconds: transformer(
    (date) => BigInt(date.getTime()) * 1_000_000n,
    (count) => new Date(Number(BigInt(count) / 1_000_000n)),
  ),
  'ISO text': ISO,
  'a chain': [ISO, { to: Date.parse, from: (ms: number) => new Date(ms).toJSON() }],
};
const OTHER_TEXT = transformer(
  (date) => `at ${date.toISOString()}`,
  (text) => new Date(text.slice(3)),
);

/** The ids that each condition of `compare()` must find. */
const FOUND = [[2], [0, 1, 3], [2], [0, 1], [0, 1, 2], [3], [2, 3], [1, 2]];

async function compare(
  rows: Repository<ObjectLiteral>,
  write: (date: Date) => unknown = (date) => date,
  where: (condition: unknown) => ObjectLiteral = (at) => ({ at }),
): Promise<unknown[][]> {
  const noon = write(NOON);
  const conditions = [
    noon,
    Not(noon),
    In([noon]),
    LessThan(noon),
    LessThanOrEqual(noon),
    MoreThan(noon),
    MoreThanOrEqual(noon),
    Between(write(MORNING), noon),
  ];
  const found = await Promise.all(conditions.map((it) => rows.findBy(where(it))));
  return found.map((each) => each.map((it) => it['id']).toSorted());
}

afterEach(() => void vi.unstubAllEnvs());

describe.each(ENGINES)('time columns on $name', (engine) => {
  const databases = databasesOn(engine);

  async function open(at: EntitySchemaColumnOptions, ...others: EntitySchema[]) {
    const indices = [{ columns: ['at'] }];
    const entity = new EntitySchema<ObjectLiteral>({ name: 'event', columns: { id, at }, indices });
    const source = await databases.open({ entities: [entity, ...others] });
    const events = source.getRepository(entity);
    await events.save(TIMES.map((time, index) => ({ id: index, at: time })));
    return { source, events };
  }

  it.each([
    ...(['datetime', 'timestamp', 'date', 'time'] as const).flatMap((type) =>
      Object.entries(TRANSFORMERS).map(([name, it]) => [name, type, it] as const),
    ),
    ['other text', 'date', OTHER_TEXT] as const,
  ])('reads and finds what a transformer stores as %s in a %s', async (_, type, it) => {
    const { events } = await open({ type, transformer: it });
    const stored = await events.find({ order: { id: 'ASC' } });
    expect(stored.map(({ at }) => at)).toEqual(TIMES);
    expect(await compare(events)).toEqual(FOUND);
  });

  it("compares a fragment's Date or number with either form of a transformer", async () => {
    for (const it of [TRANSFORMERS.seconds, ISO]) {
      const { events } = await open({ type: Date, transformer: it });
      for (const t of [NOON, NOON.getTime() / 1000])
        expect(await events.createQueryBuilder('e').where('e.at < :t', { t }).getCount()).toBe(2);
    }
  });

  it("finds the day that 0.7 kept of a transformer's text, also as a key", async () => {
    const { source, events } = await open({ type: 'date', transformer: ISO, unique: true });
    await source.query("INSERT INTO event VALUES (4, '2026-02-01')");
    const { at } = await events.findOneByOrFail({ id: 4 });
    for (const condition of [at, MoreThanOrEqual(at), Between(at, at)])
      expect(await events.findBy({ at: condition })).toEqual([{ id: 4, at }]);
    expect(await events.countBy({ at: LessThan(at) })).toBe(4);
    await events.upsert({ id: 4, at }, ['at']);
    expect(await events.count()).toBe(5);
  });

  const asText = (date: Date): string => date.toISOString();

  it.each(['échéance', 'ÉTÉ', 'straße', '期限', 'due at', 'a"b', "it's", 'Order', 'at$'])(
    'compares the column %s as a time',
    async (name) => {
      // TypeORM cannot create a column whose name has a quote.
      const columns = { id, at: { type: Date, name } };
      const entity = new EntitySchema<ObjectLiteral>({ name: 'event', columns });
      const source = await databases.open({ entities: [entity], synchronize: false });
      await source.query(`CREATE TABLE event (id integer PRIMARY KEY, ${quoteAlways(name)} text)`);
      const events = source.getRepository(entity);
      await events.insert(TIMES.map((at, index) => ({ id: index, at })));
      expect(await compare(events, asText)).toEqual(FOUND);
      const { affected } = await events.delete({ at: LessThan(asText(NOON)) });
      expect(affected).toBe(2);
    },
  );

  it('folds the case of names as SQLite does', async () => {
    const columns = { id, É: { type: 'text' }, é: { type: Date }, maß: { type: Date } } as const;
    const source = await databases.open({ entities: [new EntitySchema({ name: 'row', columns })] });
    await source.manager.insert('row', { id: 1, É: 'text', é: NOON, maß: NOON });
    const query = source.createQueryBuilder('row', 'r');
    query.where('É = :text AND é = :t AND MAß = :t', { text: 'text', t: asText(NOON) });
    expect(await query.getCount()).toBe(1);
  });

  it.each(['at', "strftime('%Y-%m-%d %H:%M:%f', at)"])(
    'compares %s as a time in a virtual column and in a view',
    async (sql) => {
      const query = (alias: string): string => `SELECT ${sql} FROM event WHERE id = ${alias}.id`;
      const virtual = new EntitySchema<ObjectLiteral>({
        name: 'virtual',
        columns: { id, at: { type: Date, virtualProperty: true, query } },
      });
      const view = new EntitySchema<ObjectLiteral>({
        name: 'shown',
        type: 'view',
        expression: `SELECT id, ${sql} AS at FROM event`,
        columns: { id: { type: Number }, at: { type: Date } },
      });
      const { source } = await open({ type: Date }, virtual, view);
      await source.query('INSERT INTO "virtual" SELECT id FROM event');
      expect(await compare(source.getRepository(virtual), asText)).toEqual(FOUND);
      expect(await compare(source.getRepository(view), asText)).toEqual(FOUND);
    },
  );

  it('compares the declared times of a view whose query cannot be built', async () => {
    const view = new EntitySchema<ObjectLiteral>({
      name: 'shown',
      type: 'view',
      synchronize: false,
      expression: (source) => source.getRepository('missing').createQueryBuilder(),
      columns: { id: { type: Number }, at: { type: Date } },
    });
    const { source } = await open({ type: Date }, view);
    await source.query('CREATE VIEW shown AS SELECT * FROM event');
    expect(await compare(source.getRepository(view), asText)).toEqual(FOUND);
  });

  it('compares an embedded column behind a relation as a time', async () => {
    const at = { type: Date, name: 'é' };
    const schema = new EntitySchema<ObjectLiteral>({ name: 'period', columns: { at } });
    const entities = [
      new EntitySchema<ObjectLiteral>({
        name: 'été',
        columns: { id },
        embeddeds: { où: { schema } },
      }),
      new EntitySchema<ObjectLiteral>({
        name: 'child',
        columns: { id },
        relations: { père: { type: 'many-to-one', target: 'été' } },
      }),
    ];
    const { manager } = await databases.open({ entities });
    for (const [index, time] of TIMES.entries()) {
      await manager.insert('été', { id: index, où: { at: time } });
      await manager.insert('child', { id: index, père: { id: index } });
    }
    expect(
      await compare(manager.getRepository('child'), asText, (it) => ({
        père: { où: { at: it } },
      })),
    ).toEqual(FOUND);
  });

  it('leaves the defaults in inserted rows as they are', async () => {
    const count = { type: Number, default: 0.5 };
    const at = { type: Date, default: () => "'never'" };
    const entity = new EntitySchema<ObjectLiteral>({ name: 'row', columns: { id, count, at } });
    const source = await databases.open({ entities: [entity] });
    await source.manager.insert(entity, [{ id: 1 }, { id: 2 }]);
    expect(await source.query('SELECT DISTINCT count, at FROM "row"')).toEqual([
      { count: 0.5, at: 'never' },
    ]);
  });

  it.each(['2026-01-01T00:00:00+01:00', '2026-01-01 00:00:00+01:00', '2026-01-01T00:00:00'])(
    'finds a row by its default %s',
    async (text) => {
      vi.stubEnv('TZ', 'America/New_York');
      const { events } = await open({ type: Date, default: text });
      await events.insert({ id: 4 });
      const at = new Date(text);
      expect(await events.findBy({ at })).toEqual([{ id: 4, at }]);
      expect(await events.countBy({ at: Between(at, at) })).toBe(1);
    },
  );

  it('keeps or rejects an inserted literal that is more precise than its column', async () => {
    const columns = { id, at: { type: Date }, day: { type: 'date' } } as const;
    const source = await databases.open({ entities: [new EntitySchema({ name: 'row', columns })] });
    const at = '2026-01-31 12:00:00.123456';
    const insert = (day: string) =>
      source.manager.insert('row', { id: 1, at: () => `'${at}'`, day: () => `'${day}'` });
    await expect.soft(insert('2026-01-31 12:00:00')).rejects.toThrow('a day without a time');
    await source.manager.clear('row');
    await insert('2026-01-31 00:00:00');
    expect(await source.query('SELECT at, day FROM "row"')).toEqual([{ at, day: '2026-01-31' }]);
  });

  async function openKeyed(at: EntitySchemaColumnOptions) {
    const parent = new EntitySchema<ObjectLiteral>({
      name: 'parent',
      columns: { at: { ...at, primary: true }, note: { type: 'text', nullable: true } },
      relations: { children: { type: 'one-to-many', target: 'child', inverseSide: 'parent' } },
    });
    const child = new EntitySchema<ObjectLiteral>({
      name: 'child',
      columns: { id },
      relations: {
        parent: { type: 'many-to-one', target: 'parent', inverseSide: 'children' },
        others: { type: 'many-to-many', target: 'parent', joinTable: true },
      },
    });
    const source = await databases.open({ entities: [parent, child] });
    return { source, parents: source.getRepository(parent), children: source.getRepository(child) };
  }

  it('updates and refers to a key that 0.7 stored as a number', async () => {
    const { source, parents, children } = await openKeyed({ type: Date });
    const at = NOON.getTime();
    await source.query('INSERT INTO parent (at) VALUES (?)', [at]);
    await parents.upsert({ at, note: 'new' }, ['at']);
    await children.insert({ id: 1, parent: { at } });
    expect(await source.query('SELECT at, note FROM parent')).toEqual([{ at, note: 'new' }]);
  });

  it('inserts a number into a later column of a key without scanning the table', async () => {
    const columns = {
      device: { type: 'integer', primary: true },
      at: { type: Date, primary: true },
    } as const;
    const entities = [new EntitySchema({ name: 'sample', columns })];
    const { manager } = await databases.open({ entities });
    const sent: string[] = [];
    const listener = ({ sentSql }) => sent.push(sentSql);
    subscribe('microcluster:query', listener);
    onTestFinished(() => void unsubscribe('microcluster:query', listener));

    await manager.insert('sample', { device: 1, at: NOON.getTime() });

    expect(sent.filter((sql) => sql.startsWith('INSERT'))).toEqual([
      expect.not.stringContaining('SELECT'),
    ]);
    expect(await manager.countBy('sample', { at: NOON })).toBe(1);
  });

  it("relates rows to a date key with a transformer's text", async () => {
    vi.stubEnv('TZ', 'UTC');
    const { source, parents, children } = await openKeyed({ type: 'date', transformer: ISO });
    await source.query("INSERT INTO parent (at) VALUES ('2026-02-01')");
    await parents.save([{ at: MORNING }, { at: NOON }]);
    const keys = [MORNING, NOON, new Date('2026-02-01')].map((at) => ({ at }));
    for (const [index, parent] of keys.entries()) {
      await children.save({ id: index, parent, others: keys });
      await children.save({ id: index, others: [parent] });
    }
    for (const [index, parent] of keys.entries()) {
      const relations = { parent: true, others: true };
      expect(await children.find({ where: { parent }, relations })).toMatchObject([
        { id: index, parent, others: [parent] },
      ]);
      expect(await parents.find({ where: parent, relations: { children: true } })).toMatchObject([
        { children: [{ id: index }] },
      ]);
    }
  });

  it("finds a transformer's text by its day, as BETWEEN does", async () => {
    vi.stubEnv('TZ', 'UTC');
    const to = (value: unknown): unknown => (value instanceof Date ? value.toJSON() : value);
    const { source, events } = await open({ type: 'date', transformer: { ...ISO, to } });
    await source.query("INSERT INTO event VALUES (4, '2026-01-31')");
    const day = '2026-01-31';
    const count = (sql: string, t: unknown) =>
      events
        .createQueryBuilder('e')
        .where(sql, { t, list: [t, '2030-01-01'] })
        .getCount();
    for (const t of [day, NOON]) {
      for (const sql of ['BETWEEN :t AND :t', '= :t', `= '${day}'`, 'IN (:...list)', 'IN (0, :t)'])
        expect.soft(await count(`e.at ${sql}`, t), sql).toBe(4);
      for (const sql of ['e.at != :t', 'NOT :t = e.at', 'e.at NOT IN (:...list)'])
        expect.soft(await count(sql, t), sql).toBe(1);
    }
    expect(await count('e.at = :t', NOON.toJSON())).toBe(2);
    const counts = [];
    for (const at of [NOON, NOON, day, day, NOON, In([day]), Not(day), Not(In([day]))])
      counts.push(await events.countBy({ at }));
    expect(counts).toEqual([2, 2, 4, 4, 2, 4, 1, 1]);
    const found = [];
    for (const at of [NOON, NOON, day, day, NOON]) found.push((await events.findBy({ at })).length);
    expect(found).toEqual([2, 2, 4, 4, 2]);
  });

  it.each([
    ["strftime('%Y-%m', at)", '2026-01'],
    ["strftime('%Y', at)", '2026'],
    ["strftime('%Y-W%W', at)", '2026-W04'],
    ['substr(at, 1, 7)', '2026-01'],
  ])('compares the period %s in a column that is declared as a time', async (sql, period) => {
    const query = (alias: string): string => `SELECT ${sql} FROM event WHERE id = ${alias}.id`;
    const virtual = new EntitySchema<ObjectLiteral>({
      name: 'virtual',
      columns: { id, at: { type: Date, virtualProperty: true, query } },
    });
    const view = new EntitySchema<ObjectLiteral>({
      name: 'shown',
      type: 'view',
      expression: `SELECT id, ${sql} AS at FROM event`,
      columns: { id: { type: Number }, at: { type: Date } },
    });
    const { source } = await open({ type: Date }, virtual, view);
    await source.query('INSERT INTO "virtual" SELECT id FROM event');
    for (const entity of [virtual, view]) {
      const counts = [period, MoreThanOrEqual(period), LessThan(period)].map((at) =>
        source.manager.countBy(entity, { at }),
      );
      expect(await Promise.all(counts)).toEqual([3, 3, 1]);
    }
  });

  it('compares the months of a view whose query is unknown', async () => {
    const columns = { id: { type: Number }, at: { type: Date } };
    const view = new EntitySchema<ObjectLiteral>({
      name: 'shown',
      type: 'view',
      synchronize: false,
      columns,
    });
    const { source } = await open({ type: Date }, view);
    await source.query("CREATE VIEW shown AS SELECT id, strftime('%Y-%m', at) AS at FROM event");
    const counts = ['2026-01', MoreThanOrEqual('2026-01'), LessThan('2026-01')].map((at) =>
      source.manager.countBy(view, { at }),
    );
    expect(await Promise.all(counts)).toEqual([3, 3, 1]);
  });

  it("keeps an inserted literal that is a transformer's number", async () => {
    const { source, events } = await open({ type: Date, transformer: TRANSFORMERS.seconds });
    await events.insert({ id: 4, at: () => "'1769860800'" });
    expect(await source.query('SELECT at FROM event WHERE id = 4')).toEqual([{ at: 1769860800 }]);
  });

  it('compares the times of a view whose table has the name of a common table', async () => {
    const view = new EntitySchema<ObjectLiteral>({
      name: 'shown',
      type: 'view',
      expression: 'SELECT id, at FROM event',
      columns: { id: { type: Number }, at: { type: Date } },
    });
    const { source } = await open({ type: Date }, view);
    const query = source.createQueryBuilder(view, 'v').where('v.at <= :t', { t: NOON });
    query.addCommonTableExpression('SELECT 1 AS n', 'event');
    expect(await query.getRawMany()).toHaveLength(3);
  });
});
