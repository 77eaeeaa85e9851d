/** Contract: an edit with `writable_schema` commits only if the database stays usable. */
import type { QueryRunner } from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const define = (sql: string) => `UPDATE sqlite_schema SET sql = '${sql}' WHERE name = 'notes'`;
const INVALID = /schema would be invalid.*rolled back/;
const SCHEMA = 'SELECT * FROM sqlite_master';

const MISTAKES = [
  define('CREATE TABLE notes (text TEXT'),
  define('CREATE TABLE note (text TEXT, tag TEXT)'),
  define('CREATE TABLE notes (text TEXT)'),
  define('CREATE TABLE notes (text TEXT, new TEXT, tag TEXT)'),
  `UPDATE sqlite_schema SET sql = 'CREATE TABLE ids (id INTEGER, a, b)' WHERE name = 'ids'`,
  `UPDATE sqlite_schema SET sql = 'CREATE TABLE ids (id INTEGER PRIMARY KEY, a b)' WHERE name = 'ids'`,
  define('CREATE TABLE notes (tag TEXT, text TEXT)'),
  define('CREATE TABLE notes (text TEXT, tag TEXT NOT NULL)'),
  define('CREATE TABLE notes (text TEXT UNIQUE, tag TEXT)'),
  define('CREATE TABLE notes (text TEXT PRIMARY KEY, tag TEXT) WITHOUT ROWID'),
  `UPDATE main."sqlite_master" SET rootpage = 2 RETURNING name`,
  'DELETE FROM sqlite_master',
  "INSERT INTO sqlite_master VALUES ('view', 'v', 'v', 0, 'CREATE VIEW v AS SELEC 1')",
  'ALTER TABLE notes DROP COLUMN tag',
];

describe.each(ENGINES)('an edit of the schema on $name', (engine) => {
  const databases = databasesOn(engine);
  let database: string;
  let db: DqliteDataSource;
  let runner: QueryRunner;

  beforeEach(async () => {
    database = databases.fresh();
    db = await databases.open({ database });
    await db.query('CREATE TABLE notes (text TEXT NOT NULL, tag TEXT)');
    await db.query('CREATE TABLE ids (id INTEGER PRIMARY KEY, a, b)');
    await db.query('CREATE INDEX by_tag ON notes (tag)');
    await db.query("INSERT INTO notes VALUES ('kept', NULL)");
    runner = db.createQueryRunner();
    await runner.query('PRAGMA writable_schema = ON');
    return () => runner.release().then(() => db.destroy());
  });

  async function reopened(sql: string) {
    const other = await databases.open({ database, synchronize: false });
    return other.query(sql).finally(() => other.destroy());
  }

  it.each(MISTAKES)('is rolled back for %s', async (sql) => {
    const before = await db.query(SCHEMA);

    await expect(runner.query(sql)).rejects.toThrow(INVALID);
    await runner.startTransaction();
    await runner.query("INSERT INTO notes VALUES ('lost', NULL)");
    await runner.query(sql);
    await runner.query('PRAGMA writable_schema = OFF');
    await expect(runner.commitTransaction()).rejects.toThrow(INVALID);
    await expect(runner.query('DELETE FROM notes')).rejects.toThrow('had ended');
    await runner.rollbackTransaction();

    expect(await reopened(SCHEMA)).toEqual(before);
    expect(await runner.query('SELECT text FROM notes')).toEqual([{ text: 'kept' }]);
  });

  it('takes effect on all connections if it is valid, also after a mistake', async () => {
    await expect(runner.query('DELETE FROM sqlite_master')).rejects.toThrow(INVALID);
    await expect(db.query('INSERT INTO notes DEFAULT VALUES')).rejects.toThrow('NOT NULL');

    const edit = define('CREATE TABLE notes (text TEXT, tag TEXT)');
    expect(await runner.query(edit, [], true)).toMatchObject({ affected: 1 });

    await db.query('INSERT INTO notes DEFAULT VALUES');
    expect(await runner.query('PRAGMA writable_schema')).toEqual([{ writable_schema: 1 }]);
    expect(await reopened('SELECT count(*) AS n FROM notes')).toEqual([{ n: 2 }]);
  });

  it('may pass through an invalid state within a transaction', async () => {
    await runner.manager.transaction(async (manager) => {
      await manager.query(define('CREATE TABLE notes (text TEXT, label TEXT)'));
      await manager.query("UPDATE sqlite_master SET sql = replace(sql, '(tag)', '(label)')");
    });
    expect(await reopened('SELECT label FROM notes')).toEqual([{ label: null }]);
  });

  it('is refused in a batch, which cannot check it', async () => {
    const connection = await runner.connect();
    const batch = [{ sql: 'DELETE FROM sqlite_master', parameters: [] }];
    await expect(connection.batch(batch)).rejects.toThrow('sqlite_master');
    await expect(connection.batch(batch, { asOneWrite: true })).rejects.toThrow('sqlite_master');
    expect(await reopened(SCHEMA)).toHaveLength(3);
  });
});
