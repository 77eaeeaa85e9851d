/** Contract: neither a result nor an SQL function reports the write of another caller. */
import { EntitySchema } from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const Key = new EntitySchema({
  name: 'keys',
  columns: {
    id: { type: 'integer', primary: true, generated: true },
    owner: { type: 'text', unique: true },
  },
});

const OTHERS_ID = 77;
const REFUSED = { driverError: { code: 'STATEMENT_REFUSED' } };
const UPSERT = 'INSERT INTO keys VALUES (?, ?) ON CONFLICT (owner) DO UPDATE SET owner = owner';
const ADD_USE = 'INSERT INTO uses VALUES (last_insert_rowid())';

describe.each(ENGINES)('the last write on $name', (engine) => {
  const databases = databasesOn(engine);
  let db: DqliteDataSource;

  beforeEach(async () => {
    db = await databases.open({ entities: [Key], poolSize: 1 });
    await db.query('CREATE TABLE uses (key integer)');
    await db.query('CREATE TABLE names (name text PRIMARY KEY) WITHOUT ROWID');
    await db.query('CREATE TABLE others (id integer PRIMARY KEY, at datetime)');
    await db.query('CREATE VIEW owners AS SELECT owner FROM keys');
    await db.query(
      'CREATE TRIGGER g INSTEAD OF INSERT ON owners BEGIN INSERT INTO uses VALUES (1); END',
    );
    await db.query("INSERT INTO keys VALUES (1, 'ann')");
    await db.query(`INSERT INTO others (id) VALUES (${OTHERS_ID})`);
    return () => db.destroy();
  });

  it.each([
    'SELECT last_insert_rowid()',
    'SELECT * FROM others WHERE id = LAST_INSERT_ROWID ( )',
    'SELECT changes()',
    'SELECT "total_changes"()',
    ADD_USE,
    'DELETE FROM others WHERE id = last_insert_rowid() RETURNING id',
  ])('is refused outside a transaction in %s', async (sql) => {
    await expect(db.query(sql)).rejects.toMatchObject(REFUSED);
    await expect(db.batch([{ sql }])).rejects.toMatchObject(REFUSED);
    await using runner = db.createQueryRunner();
    await expect(async () => (await runner.stream(sql)).toArray()).rejects.toMatchObject(REFUSED);
  });

  it('is refused in a transaction until that transaction has written', async () => {
    await db.transaction(async (manager) => {
      await expect(manager.query('SELECT changes()')).rejects.toMatchObject(REFUSED);
      await manager.query('UPDATE keys SET owner = owner');
      expect(await manager.query('SELECT changes() AS n')).toEqual([{ n: 1 }]);
      await expect(manager.query(ADD_USE)).rejects.toThrow(/last_insert_rowid\(\).*RETURNING/);
      await manager.query("INSERT OR IGNORE INTO keys (owner) VALUES ('ann')");
      await expect(manager.query(ADD_USE)).rejects.toMatchObject(REFUSED);
      await manager.query('INSERT INTO uses SELECT last_insert_rowid() WHERE changes() > 0');
      await Promise.all([manager.query(UPSERT, [5, 'bob']), manager.query(ADD_USE)]);
    });
    await expect(db.transaction((it) => it.query(ADD_USE))).rejects.toMatchObject(REFUSED);
    expect(await db.query('SELECT * FROM uses')).toEqual([{ key: 5 }]);
  });

  it('is available in a batch after an INSERT that has added a row', async () => {
    await db.query('CREATE TABLE quiet (id integer PRIMARY KEY ON CONFLICT IGNORE)');
    const ignoring = [{ sql: 'INSERT INTO quiet VALUES (9)' }, { sql: ADD_USE }];
    await db.batch(ignoring);

    const counted = [{ sql: 'UPDATE others SET id = id + 1' }, ...ignoring];
    await expect(db.batch(counted)).rejects.toMatchObject({ ...REFUSED, statementIndex: 1 });
    await db.transaction(() => expect(db.batch(counted)).rejects.toThrow('no new row'));
    expect(await db.query('SELECT id FROM others')).toEqual([{ id: OTHERS_ID }]);

    const [, read] = await db.batch([
      { sql: 'INSERT INTO others (id) VALUES (3)' },
      { sql: 'SELECT * FROM others WHERE id = last_insert_rowid()' },
    ]);

    expect(read.records).toEqual([{ id: 3, at: null }]);
    expect(await db.query('SELECT * FROM uses')).toEqual([{ key: 9 }]);
  });

  it('does not mistake a table, a column or a trigger for such a function', async () => {
    await db.query('CREATE TABLE changes (changes integer)');
    await db.query(
      'CREATE TRIGGER h AFTER INSERT ON changes BEGIN INSERT INTO uses VALUES (last_insert_rowid()); END',
    );
    expect(await db.query("INSERT INTO changes(changes) VALUES (length('changes()'))")).toBe(1);
    expect(await db.query('SELECT * FROM uses')).toEqual([{ key: 1 }]);
  });

  it.each([
    "INSERT OR IGNORE INTO keys (owner) VALUES ('ann')",
    "INSERT INTO keys (owner) VALUES ('ann') ON CONFLICT DO NOTHING",
    "INSERT INTO keys (owner) VALUES ('ann') ON CONFLICT (owner) DO UPDATE SET owner = owner",
    'INSERT INTO keys (owner) SELECT owner FROM keys WHERE 0',
    'INSERT INTO names VALUES (hex(randomblob(8)))',
    "INSERT INTO owners VALUES ('bob')",
    'WITH n AS (SELECT 1) UPDATE keys SET owner = owner',
    'DELETE FROM keys',
  ])('is not the id in the result of %s', async (sql) => {
    const { engine: direct } = db.driver;
    expect(await direct.run(sql)).toMatchObject({ lastInsertId: 0 });
    expect(await direct.batch([{ sql, parameters: [] }])).toMatchObject([{ lastInsertId: 0 }]);
    expect(await db.query(sql)).not.toBe(OTHERS_ID);
    await db.transaction(async (manager) => {
      await manager.query('INSERT INTO others (id) VALUES (78)');
      expect(await manager.query(sql)).not.toBe(78);
      expect(await manager.query('SELECT last_insert_rowid() AS id')).toEqual([{ id: 78 }]);
    });
  });

  it('is not the id in the result of an ignored insert of a builder', async () => {
    const { raw } = await db
      .createQueryBuilder()
      .insert()
      .into(Key)
      .values([{ owner: 'ann' }, { owner: 'ann' }])
      .orIgnore()
      .execute();
    expect(raw).toBe(0);
  });

  it('reports the id of a new row, even if it equals that of the previous write', async () => {
    expect(await db.query(UPSERT, [OTHERS_ID, 'bob'])).toBe(OTHERS_ID);
    expect(await db.query(UPSERT, [null, 'bob'])).toBe(0);
    expect(await db.query(`INSERT INTO uses (rowid) VALUES (${OTHERS_ID})`)).toBe(OTHERS_ID);
    expect(await db.query(UPSERT, [2n ** 60n + 1n, 'cy'])).toBe(2n ** 60n + 1n);
  });
});
