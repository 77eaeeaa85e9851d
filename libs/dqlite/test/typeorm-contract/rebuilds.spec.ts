/** Contract: a table rebuild of the query runner keeps what TypeORM does not know, or changes nothing. */
import { type QueryRunner, TableCheck, TableColumn, TableForeignKey, TableUnique } from 'typeorm';
import { beforeEach, describe, expect, it } from 'vitest';
import type { DqliteDataSource } from '../../src/typeorm/data-source.js';
import { databasesOn, ENGINES } from './engines.fixture.js';

const SETUP = [
  'CREATE TABLE history (balance integer)',
  'CREATE TABLE owners (id integer PRIMARY KEY)',
  `CREATE TABLE accounts (
     id integer PRIMARY KEY AUTOINCREMENT,
     email text NOT NULL,
     balance integer CHECK (balance >= 0),
     unused integer CHECK (unused > 0),
     owner integer REFERENCES owners DEFERRABLE INITIALLY DEFERRED,
     CONSTRAINT "short" CHECK (length(email) IN (abs(1), 2, 3)),
     CONSTRAINT modest CHECK (balance < 100) -- a comment
   ) STRICT`,
  'CREATE UNIQUE INDEX by_email ON accounts (lower(email))',
  'CREATE INDEX rich ON accounts (balance DESC)\nwhere balance > 50',
  'CREATE TRIGGER keep AFTER INSERT ON Accounts BEGIN INSERT INTO history VALUES (NEW."balance"); END',
  "INSERT INTO accounts (id, email, balance) VALUES (1, 'a', 1), (9, 'z', 9)",
  'DELETE FROM accounts WHERE id = 9',
];
const SCHEMA = 'SELECT name, sql FROM sqlite_master ORDER BY name';
const DEPENDENTS =
  "SELECT sql FROM sqlite_master WHERE type <> 'table' AND sql NOTNULL ORDER BY name";

const note = () => new TableColumn({ name: 'note', type: 'text', isNullable: true });

const REBUILDS: Record<string, (runner: QueryRunner) => Promise<unknown>> = {
  addColumn: (runner) => runner.addColumn('accounts', note()),
  dropColumn: (runner) => runner.dropColumn('accounts', 'unused'),
  changeColumn: (runner) =>
    runner.changeColumn('accounts', 'balance', new TableColumn({ name: 'balance', type: 'int' })),
  createUniqueConstraint: (runner) =>
    runner.createUniqueConstraint('accounts', new TableUnique({ columnNames: ['unused'] })),
  createCheckConstraint: (runner) =>
    runner.createCheckConstraint('accounts', new TableCheck({ expression: '"id" > 0' })),
  createForeignKey: (runner) =>
    runner.createForeignKey(
      'accounts',
      new TableForeignKey({
        columnNames: ['unused'],
        referencedTableName: 'owners',
        referencedColumnNames: ['id'],
      }),
    ),
  async 'several rebuilds'(runner) {
    await runner.addColumn('accounts', note());
    await runner.renameColumn('accounts', 'note', 'remark');
    await runner.dropColumns('accounts', ['unused', 'remark']);
  },
};

describe.each(ENGINES)('a rebuild on $name', (engine) => {
  const databases = databasesOn(engine);
  let db: DqliteDataSource;
  let runner: QueryRunner;

  beforeEach(async () => {
    db = await databases.open({});
    for (const sql of SETUP) await db.query(sql);
    runner = db.createQueryRunner();
    return () => runner.release().then(() => db.destroy());
  });

  const add = (values: string, on: Pick<QueryRunner, 'query'> = db) =>
    on.query(`INSERT INTO accounts (email, balance, owner) VALUES (${values})`);

  /** The message of a rebuild's error, unless the rebuild has changed the schema. */
  async function refusalOf(rebuild: () => Promise<unknown>) {
    const before = await db.query(SCHEMA);
    const message = await rebuild().then(() => 'no error', String);
    expect(await db.query(SCHEMA)).toEqual(before);
    return message;
  }

  it.each(Object.entries(REBUILDS))('keeps the schema in %s', async (_, rebuild) => {
    const dependents = await db.query(DEPENDENTS);

    await rebuild(runner);

    expect(await db.query(DEPENDENTS)).toEqual(dependents);
    await expect(add("'b', -1, NULL")).rejects.toThrow('CHECK');
    await expect(add("'b', 100, NULL")).rejects.toThrow('modest');
    await expect(add("'long', 1, NULL")).rejects.toThrow('short');
    await expect(add("'b', 1.5, NULL")).rejects.toThrow('cannot store');
    await expect(add("'b', 1, 7")).rejects.toThrow('FOREIGN KEY');
    await db.transaction(async (manager) => {
      expect(await add("'b', 2, 7", manager)).toBe(10);
      await manager.query('INSERT INTO owners VALUES (7)');
    });
    expect(await db.query('SELECT group_concat(balance) AS list FROM history')).toEqual([
      { list: '1,9,2' },
    ]);
  });

  it('keeps the schema in renameTable, and drops a check on request', async () => {
    await runner.renameTable('accounts', 'renamed');
    await runner.dropCheckConstraint('renamed', 'short');

    await db.query("INSERT INTO renamed (email, balance) VALUES ('long', 3)");
    expect(await db.query('SELECT 1 FROM history WHERE balance = 3')).toHaveLength(1);
    await expect(db.query('UPDATE renamed SET balance = -1')).rejects.toThrow('CHECK');
  });

  it('keeps rowids, generated columns, and strings that were stored in double quotes', async () => {
    await runner.query(
      'CREATE TABLE typeorm_metadata (type, "database", "schema", "table", name, value)',
    );
    await runner.query('PRAGMA writable_schema = ON');
    await runner.query(
      'CREATE TABLE tags (name text CHECK (name <> "bad"), up text AS (upper(name)))',
    );
    await runner.query('CREATE INDEX "good" ON "tags" ("name") WHERE "name" = "good"');
    await runner.query(
      'CREATE TRIGGER g AFTER DELETE ON tags BEGIN INSERT INTO history VALUES ("7"); END',
    );
    await runner.query('PRAGMA writable_schema = OFF');
    await runner.query("INSERT INTO tags (rowid, name) VALUES (5, 'good')");

    await runner.addColumn('tags', note());

    expect(await db.query('SELECT rowid, up FROM tags')).toEqual([{ rowid: 5, up: 'GOOD' }]);
    await expect(db.query("UPDATE tags SET name = 'bad'")).rejects.toThrow('CHECK');
    await db.query('DELETE FROM tags');
    expect(await db.query('SELECT 1 FROM history WHERE balance = 7')).toHaveLength(1);
    const misspelled = new TableCheck({ expression: '"nam" <> \'\'' });
    expect(await refusalOf(() => runner.createCheckConstraint('tags', misspelled))).toMatch(
      /no such column/,
    );
  });

  it('applies the new name of a column to everything that it keeps', async () => {
    await runner.renameColumn('accounts', 'unused', 'used');
    await runner.query(
      'CREATE TABLE t (a text CHECK (a <> \'\'), "end" text, "desc" text, balance)',
    );
    await runner.query('CREATE UNIQUE INDEX i ON t (lower(a) DESC)');
    await runner.query(
      'CREATE TRIGGER g AFTER UPDATE OF a ON t BEGIN INSERT INTO history (balance) VALUES (new.a); END',
    );
    await runner.query("INSERT INTO t (a) VALUES ('x'), ('y')");

    await runner.renameColumn('t', 'a', 'b');
    await runner.dropColumns('t', ['end', 'desc', 'balance']);

    await expect(db.query('UPDATE accounts SET used = 0')).rejects.toThrow('CHECK');
    await expect(db.query("UPDATE t SET b = 'X' WHERE b = 'y'")).rejects.toThrow('UNIQUE');
    await db.query("UPDATE t SET b = '42' WHERE b = 'x'");
    expect(await db.query('SELECT 1 FROM history WHERE balance = 42')).toHaveLength(1);
  });

  it('accepts a primary key that is also unique, and replaces a list of values with an enum', async () => {
    await db.query("CREATE TABLE t (id text PRIMARY KEY UNIQUE, a text CHECK (a in ('x')))");

    await runner.changeColumn(
      't',
      'a',
      new TableColumn({ name: 'a', type: 'varchar', enum: ['y'] }),
    );

    expect(await db.query("INSERT INTO t VALUES ('1', 'y')")).toBe(1);
  });

  it('is refused if something that it would keep uses a column that it removes', async () => {
    expect(await refusalOf(() => runner.dropColumn('accounts', 'email'))).toMatch(
      /index by_email uses/,
    );
    expect(await refusalOf(() => runner.dropColumn('accounts', 'balance'))).toMatch(
      /trigger keep uses/,
    );
  });

  it.each([
    ['CREATE TABLE t (a text UNIQUE ON CONFLICT IGNORE)', 'UNIQUE ON CONFLICT IGNORE'],
    ['CREATE TABLE t (a text, UNIQUE (a COLLATE NOCASE))', 'COLLATE NOCASE'],
    ['CREATE TABLE t (a text, b text, PRIMARY KEY (b, a))', 'PRIMARY KEY'],
    ['CREATE VIRTUAL TABLE t USING fts5 (a)', 'virtual table'],
  ])('is refused for %s', async (sql, lost) => {
    await db.query(sql);
    expect(await refusalOf(() => runner.addColumn('t', note()))).toMatch(
      new RegExp(`${lost}.*ALTER TABLE`),
    );
  });

  it('follows the changes that the runner has made in SQL, and refuses an outdated Table', async () => {
    await runner.addColumn('owners', note());
    const outdated = (await runner.getTable('owners'))?.clone() ?? 'owners';
    await runner.query('ALTER TABLE owners ADD COLUMN added text');
    await runner.query("INSERT INTO owners (added) VALUES ('kept')");

    await runner.dropColumn('owners', 'note');

    expect(await db.query('SELECT * FROM owners')).toEqual([{ id: 1, added: 'kept' }]);
    const other = new TableColumn({ name: 'other', type: 'text', isNullable: true });
    expect(await refusalOf(() => runner.addColumn(outdated, other))).toMatch(
      /lose the column added/,
    );
  });

  it("keeps the caller's Table current after a change in SQL, and after a failure", async () => {
    await runner.query(
      'CREATE TABLE "t" ("a" text NOT NULL, "b" text, CONSTRAINT "u" UNIQUE ("b"))',
    );
    await runner.query("INSERT INTO t VALUES ('a', 'b')");
    const table = (await runner.getTable('t')) ?? 't';
    await runner.query('DROP VIEW IF EXISTS other');

    await runner.dropUniqueConstraint(table, 'u');
    const required = new TableColumn({ name: 'required', type: 'text' });
    await expect(runner.addColumn(table, required)).rejects.toThrow('NOT NULL');
    await runner.addColumn(table, note());

    await db.query("INSERT INTO t VALUES ('a', 'b', 'note')");
    expect(await db.query('SELECT note FROM t')).toEqual([{ note: null }, { note: 'note' }]);
  });

  it('renames a column to the former name of another one', async () => {
    await runner.query(`CREATE TABLE "t" ("a" text CHECK (a = 'A'), "b" text)`);
    await runner.query("INSERT INTO t VALUES ('A', 'B')");
    const column = (name: string) => new TableColumn({ name, type: 'text', isNullable: true });

    await runner.changeColumns('t', [
      { oldColumn: column('b'), newColumn: column('z') },
      { oldColumn: column('a'), newColumn: column('b') },
    ]);

    expect(await db.query('SELECT * FROM t')).toEqual([{ b: 'A', z: 'B' }]);
    await expect(db.query("INSERT INTO t VALUES ('B', 'A')")).rejects.toThrow('CHECK');
  });

  it('is refused while foreign keys would delete the rows of another table', async () => {
    await db.query('CREATE TABLE cards (account integer REFERENCES accounts ON DELETE CASCADE)');
    await db.query('INSERT INTO cards VALUES (1)');
    expect(await refusalOf(() => runner.addColumn('accounts', note()))).toMatch(/cards.*migration/);

    await runner.beforeMigration();
    await runner.addColumn('accounts', note());
    expect(await db.query('SELECT * FROM cards')).toEqual([{ account: 1 }]);
  });

  it('changes nothing if it fails halfway, inside or outside a transaction', async () => {
    const required = () => new TableColumn({ name: 'note', type: 'text' });
    expect(await refusalOf(() => runner.addColumn('accounts', required()))).toMatch(/NOT NULL/);
    await runner.startTransaction();
    await expect(runner.addColumn('accounts', required())).rejects.toThrow('NOT NULL');
    await runner.addColumn('accounts', note());
    await runner.commitTransaction();
    expect(await db.query(DEPENDENTS)).toHaveLength(3);
  });
});
