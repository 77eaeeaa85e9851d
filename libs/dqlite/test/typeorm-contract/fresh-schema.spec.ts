/** Contract: schema operations see the current schema, whichever connection created or changed it. */
import { beforeEach, describe, expect, it } from 'vitest';
import { Table, TableColumn, type MigrationInterface, type QueryRunner } from 'typeorm';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';
import { Author, Book, Item, Tag } from './entities.fixture.js';

const POOL_SIZE = 4;
const id = { name: 'id', type: 'integer', isPrimary: true };

describe.each(ENGINES)('the schema on $name', (engine) => {
  const databases = databasesOn(engine);
  let database: string;
  let dataSource: DqliteDataSource;

  beforeEach(async () => {
    database = databases.fresh();
    dataSource = await databases.open({
      database,
      entities: [],
      poolSize: POOL_SIZE,
      synchronize: false,
    });
  });

  /** Makes every pooled connection cache the current schema. */
  async function warmUp(source: DqliteDataSource = dataSource): Promise<void> {
    const reads = Array.from({ length: 3 * POOL_SIZE }, () =>
      source.query('SELECT count(*) FROM sqlite_master'),
    );
    await Promise.all(reads);
  }

  it('keeps the constraints of tables that are created and then altered', async () => {
    await warmUp();
    const runner = dataSource.createQueryRunner();
    await runner.createTable(new Table({ name: 'parent', columns: [id] }));
    await runner.addColumn(
      'parent',
      new TableColumn({ name: 'a', type: 'text', isNullable: true }),
    );
    await runner.createTable(
      new Table({
        name: 'child',
        columns: [id, { name: 'parentId', type: 'integer' }, { name: 'b', type: 'text' }],
        foreignKeys: [
          {
            columnNames: ['parentId'],
            referencedTableName: 'parent',
            referencedColumnNames: ['id'],
          },
        ],
        uniques: [{ columnNames: ['b'] }],
      }),
    );
    await runner.addColumn('child', new TableColumn({ name: 'c', type: 'text', isNullable: true }));
    await runner.release();

    const insert = 'INSERT INTO child (id, parentId, b) VALUES';
    await expect(dataSource.query(`${insert} (1, 7, 'x')`)).rejects.toThrow('FOREIGN KEY');
    await dataSource.query('INSERT INTO parent (id) VALUES (1)');
    await dataSource.query(`${insert} (1, 1, 'x')`);
    await expect(dataSource.query(`${insert} (2, 1, 'x')`)).rejects.toThrow('UNIQUE');
  });

  it('fires a trigger whose table another connection has created', async () => {
    await dataSource.query('CREATE TABLE t (a)');
    await dataSource.query(
      'CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES (1); END',
    );
    await using runner = dataSource.createQueryRunner();
    await runner.connect();
    await runner.query('SELECT * FROM t');
    await dataSource.query('CREATE TABLE log (a)');

    await runner.query('INSERT INTO t VALUES (1)');

    expect(await dataSource.query('SELECT a FROM log')).toEqual([{ a: 1 }]);
  });

  it('matches the entities right after the migrations have run', async () => {
    const entities = [Author, Book, Tag, Item];
    const created = await databases.open({ entities });
    const { upQueries } = await created.driver.createSchemaBuilder().log();
    expect(upQueries).toEqual([]);
    const statements: { sql: string }[] = await created.query(
      "SELECT sql FROM sqlite_master WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite_%'",
    );
    class MakeAll1700000000000 implements MigrationInterface {
      async up(runner: QueryRunner): Promise<void> {
        for (const { sql } of statements) await runner.query(sql);
      }
      async down(): Promise<void> {}
    }
    const migrated = await databases.open({
      entities,
      migrations: [MakeAll1700000000000],
      poolSize: POOL_SIZE,
      synchronize: false,
    });
    await warmUp(migrated);
    await migrated.runMigrations();
    expect((await migrated.driver.createSchemaBuilder().log()).upQueries).toEqual([]);
  });

  it.each([
    ['TABLE t (x)', 'INSERT INTO t (x) VALUES (1) ON CONFLICT (x) DO NOTHING'],
    ['TABLE t (x)', 'REPLACE INTO t VALUES (1, 2)'],
    ['TABLE t (x)', 'REPLACE INTO t (x, y) VALUES (1, 2)'],
    ['TABLE t (x)', 'REPLACE INTO t (x, y) SELECT * FROM t'],
    ['TABLE t (x, y AS (x))', 'REPLACE INTO t (x, y) VALUES (1, 2)'],
    ['TABLE t (x, y AS (x))', 'UPDATE t SET y = 2'],
    ['TABLE t (x REFERENCES t (y), y)', 'UPDATE t SET x = 1'],
    ['VIEW t AS SELECT 1 AS y', 'UPDATE t SET y = 2'],
  ])('accepts a write after another client has replaced %s: %s', async (old, write) => {
    const other = await databases.open({ database, entities: [], synchronize: false });
    await other.query(`CREATE ${old}`);
    await expect(dataSource.query(write)).rejects.toMatchObject({ driverError: { code: 'SQL' } });
    await warmUp();
    await other.query(`DROP ${old.split(' ')[0]} t`);
    await other.query('CREATE TABLE t (x UNIQUE, y)');
    await other.query('INSERT INTO t (x) VALUES (1)');

    await dataSource.query(write);

    expect(await other.query('SELECT x FROM t')).toEqual([{ x: 1 }]);
  });

  it('allows reusing names that another connection or client has dropped', async () => {
    const other = await databases.open({ database, entities: [], synchronize: false });
    await dataSource.query('CREATE TABLE t (x)');
    await dataSource.query('CREATE INDEX i ON t (x)');
    await Promise.all([warmUp(), warmUp(other)]);
    await other.query('DROP INDEX i');
    await other.query('CREATE TABLE u (x)');
    await other.query('DROP TABLE u');
    for (let round = 0; round < 2 * POOL_SIZE; round += 1) {
      await dataSource.query('CREATE INDEX i ON t (x)');
      await dataSource.query('DROP INDEX i');
      await dataSource.query('ALTER TABLE t RENAME TO u');
      await other.query('ALTER TABLE u RENAME TO t');
    }
    expect(await dataSource.query('PRAGMA index_list(t)')).toEqual([]);
    expect(await dataSource.query('PRAGMA table_list = t')).toMatchObject([{ name: 't' }]);
  });
});
