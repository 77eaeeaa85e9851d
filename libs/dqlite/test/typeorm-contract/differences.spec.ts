/** Contract: if a result differs from TypeORM's own SQLite driver, it differs in the same way on both engines. */
import { beforeAll, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

describe.each(ENGINES)('differences on $name', (engine) => {
  const databases = databasesOn(engine);
  let dataSource: DqliteDataSource;

  beforeAll(async () => {
    dataSource = await databases.open({});
  });

  it('binds whole numbers as integers, and others as floats', async () => {
    const [types] = await dataSource.query(
      'SELECT typeof(?) AS small, typeof(?) AS large, typeof(?) AS fraction, typeof(?) AS beyond',
      [1, 3_000_000_000, 1.5, 2 ** 53],
    );
    expect(types).toEqual({ small: 'integer', large: 'integer', fraction: 'real', beyond: 'real' });
  });

  it('uses integer division for a whole number, and casts it to text without a fraction', async () => {
    expect(
      await dataSource.query('SELECT 7 / ? AS a, 7.0 / ? AS b, CAST(? AS text) AS c', [2, 2, 2]),
    ).toEqual([{ a: 3, b: 3.5, c: '2' }]);
  });

  it('supports last_insert_rowid() within a transaction, and returns the id from an INSERT', async () => {
    await dataSource.query('CREATE TABLE item (id integer PRIMARY KEY)');
    expect(await dataSource.query('INSERT INTO item VALUES (7)')).toBe(7);
    await dataSource.transaction(async (manager) => {
      await manager.query('INSERT INTO item DEFAULT VALUES');
      expect(await manager.query('SELECT last_insert_rowid() AS id')).toEqual([{ id: 8 }]);
    });
  });

  it.each([
    'VACUUM',
    "ATTACH 'other.sqlite' AS other",
    'PRAGMA journal_mode = DELETE',
    'PRAGMA busy_timeout = 1000',
    'SELECT 1; SELECT 2',
    '',
  ])('rejects %j without sending it', async (sql) => {
    const runner = dataSource.createQueryRunner();
    await expect(runner.query(sql)).rejects.toMatchObject({
      driverError: { code: 'STATEMENT_REFUSED' },
    });
    await runner.release();
  });

  it('rejects queries on a released query runner', async () => {
    const runner = dataSource.createQueryRunner();
    await runner.release();
    await expect(runner.query('SELECT 1')).rejects.toThrow('Query runner already released');
  });
});
