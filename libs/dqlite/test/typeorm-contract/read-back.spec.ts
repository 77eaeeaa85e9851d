/** Contract: after a write, the entity has the values that the database stored. */
import { type EntitySchemaOptions, EntitySchema, type Repository } from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import { databasesOn, ENGINES } from './engines.fixture.js';

interface Row {
  id: number | string;
  name: string | null;
  label: string;
  amount: number | string;
  version: number;
}

const COLUMNS = {
  id: { type: 'integer', primary: true, generated: true },
  name: { type: 'text', nullable: true },
  label: { type: 'text', default: '' },
  amount: { type: 'integer', default: 0 },
  version: { type: 'integer', version: true },
} as const;
const REST = "name TEXT UNIQUE, label TEXT DEFAULT '', amount INTEGER DEFAULT 0, version INTEGER";
const TABLE = `CREATE TABLE t (id INTEGER PRIMARY KEY, ${REST})`;
const LABELLING = `CREATE TRIGGER labelling AFTER INSERT ON t
  BEGIN UPDATE t SET label = 'No. ' || new.id WHERE id = new.id; END`;

describe.each(ENGINES)('reading back on $name', (engine) => {
  const databases = databasesOn(engine);
  let database: string;

  beforeEach(() => {
    database = databases.fresh();
  });

  const entityWith = (columns: EntitySchemaOptions<Row>['columns'] = {}, withoutRowid = false) =>
    new EntitySchema<Row>({ name: 't', columns: { ...COLUMNS, ...columns }, withoutRowid });

  async function open(schema: readonly string[], entity = entityWith()): Promise<Repository<Row>> {
    const dataSource = await databases.open({ database, entities: [entity], synchronize: false });
    for (const sql of schema) await dataSource.query(sql);
    return dataSource.getRepository(entity);
  }

  /** The stored rows with these names, in the same order. */
  const stored = (rows: Repository<Row>, ...names: string[]): Promise<Row[]> =>
    Promise.all(names.map((name) => rows.findOneByOrFail({ name })));

  it('sees what a trigger wrote, so that the next save() keeps it', async () => {
    const rows = await open([
      TABLE,
      LABELLING,
      `CREATE TRIGGER skipping AFTER UPDATE OF amount ON t
        BEGIN UPDATE t SET version = version + 10 WHERE id = new.id; END`,
    ]);
    const row = await rows.save({ name: 'a' });
    expect(row.label).toBe('No. 1');

    row.amount = 1;
    await rows.save(row);
    expect(row).toEqual({ id: 1, name: 'a', label: 'No. 1', amount: 1, version: 12 });
    expect(await rows.find()).toEqual([row]);
  });

  it('sees the result of type affinity, also in the key', async () => {
    const rows = await open([TABLE]);
    expect(await rows.save({ amount: '7' })).toMatchObject({ amount: 7 });
    const { generatedMaps } = await rows.insert([{ id: '9', amount: '1' }, { id: '8' }]);
    expect(generatedMaps).toMatchObject([
      { id: 9, amount: 1 },
      { id: 8, amount: 0 },
    ]);
  });

  it("sees a default of the table that differs from the entity's", async () => {
    const entity = entityWith({ amount: { type: 'integer', default: 1, insert: false } });
    const rows = await open([TABLE], entity);
    expect(await rows.save({ name: 'a' })).toMatchObject({ amount: 0 });
  });

  it('works on FTS5 tables', async () => {
    const rows = await open(
      ['CREATE VIRTUAL TABLE t USING fts5(name, label, amount UNINDEXED, version UNINDEXED)'],
      entityWith({ id: { ...COLUMNS.id, name: 'rowid' } }),
    );
    const row = await rows.save({ name: 'one' });
    const changed = await rows.save({ ...row, name: 'two' });
    const more = await rows.save([{ name: 'three' }, { name: 'four' }]);
    expect(changed).toMatchObject({ id: 1, version: 2 });
    expect([changed, ...more]).toEqual(await rows.find());
  });

  it('works on columns whose declared type the protocol converts', async () => {
    const rows = await open([TABLE.replace('amount INTEGER', 'amount BOOLEAN')]);
    expect(await rows.save({ amount: 5 })).toMatchObject({ amount: 5 });
  });

  describe('an insert of several rows', () => {
    it.each([
      ['no trigger', []],
      ['a trigger that updates the row', [LABELLING]],
      [
        'a trigger that inserts into the same table',
        [
          `CREATE TRIGGER copying AFTER INSERT ON t WHEN new.name IS NOT NULL
            BEGIN INSERT INTO "T" (label) VALUES ('copy'); END`,
        ],
      ],
      [
        'triggers that insert into the same table through another one',
        [
          'CREATE TABLE log (name)',
          `CREATE TRIGGER logging AFTER INSERT ON t WHEN new.name IS NOT NULL
            BEGIN INSERT INTO log VALUES (new.name); END`,
          "CREATE TRIGGER copying AFTER INSERT ON log BEGIN INSERT INTO t (label) VALUES ('copy'); END",
        ],
      ],
    ])('gives each entity its own row with %s', async (_, triggers) => {
      const rows = await open([TABLE, ...triggers]);
      const saved = await rows.save([{ name: 'a' }, { name: 'b' }, { name: 'c' }]);
      const inserted = [{ name: 'd' }, { name: 'e' }];
      await rows.insert(inserted);
      expect([...saved, ...inserted]).toEqual(await stored(rows, 'a', 'b', 'c', 'd', 'e'));
    });

    it('accepts given and generated ids together', async () => {
      const rows = await open([TABLE]);
      const result = await rows.insert([{ name: 'a' }, { id: 50 }, { name: 'c' }, { id: 7 }]);
      expect(result.identifiers).toEqual([{ id: 1 }, { id: 50 }, { id: 51 }, { id: 7 }]);
    });

    it.each([
      ['the table', [TABLE.replace('UNIQUE', 'UNIQUE ON CONFLICT IGNORE')]],
      [
        'a trigger',
        [
          TABLE,
          `CREATE TRIGGER ignoring BEFORE INSERT ON t WHEN new.name IN (SELECT name FROM t)
            BEGIN SELECT RAISE(IGNORE); END`,
        ],
      ],
    ])('gives no id to a row that %s ignores', async (_, schema) => {
      const rows = await open(schema);
      const result = await rows.insert([{ name: 'a' }, { name: 'a' }, { name: 'b' }]);
      expect(result.identifiers).toEqual([{ id: 1 }, undefined, { id: 2 }]);
    });

    it('stores no row if one fails, also inside a transaction', async () => {
      const rows = await open([TABLE]);
      const conflicting = () => rows.insert([{ name: 'a' }, { id: 9, name: 'b' }, { name: 'a' }]);
      const failure = { driverError: { code: 'CONSTRAINT' } };

      await expect(conflicting()).rejects.toMatchObject(failure);
      await rows.manager.transaction(async () => {
        const results = await Promise.allSettled([conflicting(), rows.insert({ name: 'kept' })]);
        expect(results).toMatchObject([{ reason: failure }, { status: 'fulfilled' }]);
      });
      expect(await rows.find()).toMatchObject([{ name: 'kept' }]);
    });
  });

  describe('an upsert', () => {
    it('finds updated and inserted rows, also where the conflict column is NULL', async () => {
      const rows = await open([TABLE, LABELLING]);
      await rows.insert([{ name: 'a' }, { name: 'b' }]);

      const named = await rows.upsert([{ name: 'c' }, { name: 'a' }], ['name']);
      const mixed = await rows.upsert([{ name: null }, { name: 'b' }], ['name']);

      expect([...named.generatedMaps, ...mixed.generatedMaps]).toMatchObject(
        [3, 1, 4, 2].map((id) => ({ id, label: `No. ${id}` })),
      );
    });

    it('keeps the UUID of the row that it updated', async () => {
      const entity = entityWith({ id: { type: 'text', primary: true, generated: 'uuid' } });
      const rows = await open([`CREATE TABLE t (id TEXT PRIMARY KEY, ${REST})`], entity);
      const { id } = await rows.save({ name: 'a' });
      expect((await rows.upsert({ name: 'a', amount: 2 }, ['name'])).identifiers).toEqual([{ id }]);
    });

    it('without a conflict target reports the right id or none', async () => {
      const rows = await open([TABLE]);
      await rows.insert([{ name: 'a' }, { name: 'b' }]);
      const insert = rows.createQueryBuilder().insert().values({ name: 'a', amount: 2 });
      const { identifiers } = await insert.orUpdate(['amount']).execute();

      expect(identifiers).toEqual([{ id: 1 }]);
      expect(await stored(rows, 'a')).toMatchObject([{ amount: 2 }]);
    });
  });

  it('finds a row whose key is the result of an expression', async () => {
    const id = { type: 'text', primary: true, default: () => 'hex(randomblob(8))' } as const;
    const rows = await open([`CREATE TABLE t (id TEXT PRIMARY KEY, ${REST})`], entityWith({ id }));
    const saved = [
      await rows.save({ name: 'a' }),
      ...(await rows.save([{ name: 'b' }, { name: 'c' }])),
    ];
    expect(saved).toEqual(await stored(rows, 'a', 'b', 'c'));
  });

  it('gives each of many concurrent updates the version that it wrote', async () => {
    const rows = await open([TABLE]);
    const { id } = await rows.save({ name: 'a' });
    const saved = await Promise.all(
      Array.from({ length: 40 }, (_, at) => rows.save({ id, amount: at + 1 })),
    );
    const versions = saved.map(({ version }) => version).sort((a, b) => a - b);
    expect(versions).toEqual(Array.from({ length: 40 }, (_, at) => at + 2));
  });

  it("does not give another writer's version to an entity whose update matched no row", async () => {
    const rows = await open([TABLE]);
    const row = await rows.save({ name: 'a' });
    await rows.update(row.id, { amount: 1 });

    const update = rows.createQueryBuilder().update().set({ amount: 2 }).whereEntity(row);
    const { affected } = await update.andWhere({ version: row.version }).execute();

    expect([affected, row.version]).toEqual([0, 1]);
  });
});
