/** Operators' scripts on both engines, compared with the `sqlite3` shell. */
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { dumpDatabase } from '../copy/sql-dump.fixture.js';
import { dropContents } from '../copy/write-contents.js';
import { ENGINES, type OpenDatabase } from '../engine/engines.fixture.js';
import { inBulkTransaction } from './bulk-transaction.js';
import { runSqlBatch } from './sql-batch.fixture.js';

const { signal } = new AbortController();

const shell = (input: string): string =>
  execFileSync('sqlite3', ['-bail', ':memory:'], { input, encoding: 'utf8' });

const DEVICES = `CREATE TABLE devices (id INTEGER PRIMARY KEY, site REFERENCES sites ON DELETE CASCADE);
  INSERT INTO devices VALUES (1, 1), (2, 1), (3, 2);`;
const SITES = `CREATE TABLE sites (id INTEGER PRIMARY KEY, name TEXT);
  INSERT INTO sites VALUES (1, 'north'), (2, 'south');`;
const REBUILD = `CREATE TABLE new_sites (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
  INSERT INTO new_sites SELECT id, name FROM sites;
  DROP TABLE sites;
  ALTER TABLE new_sites RENAME TO sites;`;
const OFF = 'PRAGMA foreign_keys = OFF;';
const ON = 'PRAGMA foreign_keys = ON;';
const MIXED = 'cannot turn foreign keys on or off between its writes';
const LEGACY = `CREATE TABLE t (a CHECK (a <> "bad"), b); INSERT INTO t VALUES ('one', 'old');
  CREATE VIEW outer_view AS SELECT c || "?" AS c FROM inner_view;
  CREATE VIEW inner_view AS SELECT b || "!" AS c FROM t;
  CREATE INDEX i ON t (a) WHERE b = "old";
  CREATE VIRTUAL TABLE search USING fts5(body);
  CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET b = "new" WHERE b ISNULL; END;`;
const DEFINITIONS = `SELECT group_concat(sql) FROM (SELECT sql FROM sqlite_master WHERE instr(sql, '"') ORDER BY name);`;
const STATE = `SELECT (SELECT group_concat(name) FROM (SELECT name FROM sqlite_master WHERE name NOT LIKE 'sqlite%' ORDER BY 1))
  || ' ' || ifnull((SELECT group_concat(id || name) FROM sites), '')
  || ' ' || ifnull((SELECT group_concat(id || '>' || site) FROM devices), '')`;

describe.each(ENGINES)('a script on $name', ({ open }) => {
  let database: OpenDatabase;
  beforeAll(async () => void (database = await open()));
  afterAll(() => database.close());
  const dropAll = () =>
    inBulkTransaction(database.engine, signal, (connection, limits) =>
      dropContents(connection, () => true, limits),
    );
  beforeEach(dropAll);

  const run = (sql: string, transaction = false) =>
    runSqlBatch(database.engine, sql, { signal, transaction });
  const valueOf = async (sql: string) => (await database.engine.run(sql)).rows[0]?.[0];
  const inShell = (script: string) => shell(`${script}\n${STATE};`).trimEnd().split('\n').at(-1);
  const state = async () => String(await valueOf(STATE)).trimEnd();

  describe.each([true, false])('with transaction: %s', (transaction) => {
    it.each([
      `${OFF} ${REBUILD} ${ON}`,
      `${OFF} BEGIN; ${REBUILD} PRAGMA foreign_key_check; COMMIT; ${ON}`,
      `BEGIN; ${OFF} ${REBUILD} ${ON} COMMIT;`,
      `BEGIN; ${REBUILD} COMMIT;`,
      `pragma main."Foreign_Keys"('no'); ${REBUILD}`,
      `PRAGMA foreign_keys = 0; DELETE FROM sites WHERE id = 1;`,
      `PRAGMA foreign_keys = 1; DELETE FROM sites WHERE id = 1;`,
      `${OFF} BEGIN; ${ON} DELETE FROM sites WHERE id = 1; COMMIT;`,
      `ALTER TABLE devices ADD COLUMN label TEXT; PRAGMA defer_foreign_keys = ON; ${OFF} ${REBUILD} ${ON}
       PRAGMA defer_foreign_keys = OFF; CREATE INDEX by_name ON sites (name);`,
      `${ON} BEGIN; ${OFF} DELETE FROM sites WHERE id = 1; COMMIT;`,
      `${OFF} SAVEPOINT "Point"; ${REBUILD} RELEASE point; ${ON}`,
      `SAVEPOINT a; DELETE FROM sites; ROLLBACK TO a; SAVEPOINT a; RELEASE a; DELETE FROM devices; RELEASE SAVEPOINT a;`,
      `SAVEPOINT a; DELETE FROM devices WHERE id = 1; COMMIT; SAVEPOINT b; DELETE FROM devices; ROLLBACK;`,
      `${ON} BEGIN; DELETE FROM sites; ROLLBACK; BEGIN IMMEDIATE; DELETE FROM sites WHERE id = 2; END;`,
      `PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY; DELETE FROM devices;`,
    ])('has the result of the shell: %s', async (script) => {
      await run(SITES + DEVICES);
      await run(script, transaction);
      expect(await state()).toBe(inShell(SITES + DEVICES + script));
      expect(await valueOf('PRAGMA foreign_keys')).toBe(1);
    });

    it.each([
      ['of .dump', () => shell(`${DEVICES} ${SITES}\n.dump`)],
      ["of Python's iterdump()", () => `BEGIN TRANSACTION; ${DEVICES} ${SITES} COMMIT;`],
      [
        'of SQLiteStudio',
        () => `PRAGMA foreign_keys = off; BEGIN TRANSACTION; DROP TABLE IF EXISTS devices; ${DEVICES}
          DROP TABLE IF EXISTS sites; ${SITES} COMMIT TRANSACTION; PRAGMA foreign_keys = on;`,
      ],
    ])('loads the output %s, which has children before their parents', async (_tool, script) => {
      await run(script(), transaction);
      expect(await state()).toBe(inShell(script()));
    });

    it('loads a dump with a full-text index, triggers and statistics, and keeps other counters', async () => {
      await run(`CREATE TABLE jobs (id INTEGER PRIMARY KEY AUTOINCREMENT);
        INSERT INTO jobs VALUES (41); DELETE FROM jobs`);
      const dump = shell(`CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, body UNIQUE);
        CREATE VIRTUAL TABLE search USING fts5(body);
        CREATE TRIGGER indexed AFTER INSERT ON notes BEGIN INSERT INTO search VALUES (new.body); END;
        INSERT INTO notes VALUES (1, 'red' || char(10) || 'apple'), (7, 'pear'); DELETE FROM notes WHERE id = 7;
        ANALYZE;\n.dump ${transaction ? '--preserve-rowids' : ''}`);
      const statistics = `INSERT INTO sqlite_stat4 VALUES('notes','i','1','0','0',X'00');`;
      await run(dump.replace(/^COMMIT;/m, `${statistics}\nCOMMIT;`), transaction);
      await run(`INSERT INTO notes (body) VALUES ('apple'); INSERT INTO jobs DEFAULT VALUES`);
      expect(await valueOf(`SELECT count(*) FROM search('apple')`)).toBe(2);
      expect(await valueOf('SELECT max(id) FROM notes')).toBe(8);
      expect(await valueOf('SELECT id FROM jobs')).toBe(42);
    });

    it('resets every counter in a script that creates no table', async () => {
      await run(`CREATE TABLE jobs (id INTEGER PRIMARY KEY AUTOINCREMENT);
        INSERT INTO jobs VALUES (41); DELETE FROM jobs; ${SITES}`);
      await run('DELETE FROM sites; DELETE FROM sqlite_sequence', transaction);
      expect(await valueOf('SELECT count(*) FROM sqlite_sequence')).toBe(0);
    });

    it.each([
      ['the shell', async () => shell(`${LEGACY}\n.dump`)],
      [
        'the daemon',
        async () => {
          await run(`PRAGMA writable_schema = ON; ${LEGACY}`);
          const dump = await dumpDatabase(database.engine, { schemaOnly: false, signal });
          await dropAll();
          return dump;
        },
      ],
    ])('loads a dump of %s whose definitions have double-quoted strings', async (_tool, dump) => {
      await run(await dump(), transaction);
      await run(`INSERT INTO t (a) VALUES ('two')`);
      expect(await valueOf('SELECT group_concat(c) FROM outer_view')).toBe('old!?,new!?');
      expect(await valueOf(DEFINITIONS)).toBe(shell(`${LEGACY} ${DEFINITIONS}`).trimEnd());
      await expect(run(`INSERT INTO t (a) VALUES ('bad')`)).rejects.toThrow('CHECK');
    });

    it.each([
      ['DELETE FROM devices; BEGIN; DELETE FROM sites', 'leaves its transaction open'],
      ['DELETE FROM devices; COMMIT', 'cannot commit - no transaction is active'],
      ['DELETE FROM devices; SAVEPOINT a; RELEASE b', 'no such savepoint: b'],
      [`BEGIN; ${OFF} DELETE FROM devices; ${ON} DELETE FROM sites; COMMIT`, MIXED],
      [`${ON} BEGIN; ${OFF} ${REBUILD} COMMIT`, 'would also delete'],
      [
        `PRAGMA foreign_keys=OFF; BEGIN TRANSACTION; ${REBUILD} CREATE INDEX i ON sites ("nmae"); COMMIT`,
        'no such column: nmae',
      ],
      ['DELETE FROM devices; VACUUM', 'VACUUM was not sent'],
      ['PRAGMA journal_mode = DELETE', 'was not sent'],
      ['DROP TABLE sites', 'Start the script with "PRAGMA foreign_keys = OFF;" to keep them'],
      [
        `BEGIN; UPDATE sites SET name = ''; ${REBUILD} COMMIT`,
        'would also delete or change the rows of "devices"',
      ],
      [
        `BEGIN; INSERT INTO devices VALUES (4, 9); INSERT INTO sites VALUES (3, 'east'); COMMIT`,
        '1 from "devices" to "sites"',
      ],
      [
        `${ON} BEGIN; INSERT INTO devices VALUES (4, 3); INSERT INTO sites VALUES (3, ''); COMMIT`,
        'FOREIGN KEY',
      ],
    ])('changes nothing if it is rejected: %s', async (script, message) => {
      await run(SITES + DEVICES);
      await expect(run(script, transaction)).rejects.toThrow(message);
      expect(await state()).toBe(inShell(SITES + DEVICES));
    });
  });

  it.each([
    ['wrangler d1 export', '', `PRAGMA defer_foreign_keys=TRUE; ${DEVICES} ${SITES}`],
    [
      'DB Browser for SQLite',
      SITES + DEVICES,
      `BEGIN TRANSACTION; DROP TABLE IF EXISTS "devices"; ${DEVICES} DROP TABLE IF EXISTS "sites"; ${SITES} COMMIT;`,
    ],
    [
      'DBeaver',
      SITES + DEVICES,
      `INSERT INTO devices (id,site) VALUES\r\n\t (4,3),\r\n\t (5,3);\r\nINSERT INTO sites (id,name) VALUES\r\n\t (3,'east');`,
    ],
  ])('loads the output of %s in one transaction', async (_tool, existing, script) => {
    await run(`${existing};`);
    const { Results } = await run(script, true);
    expect(await state()).toBe(inShell(existing + script));
    expect(Results).toHaveLength(script.split(';').length - 1);
  });

  it.each([
    [`${OFF} BEGIN; ${REBUILD} COMMIT; SELECT broken`, 'no such column'],
    [`${OFF} ${REBUILD} ${ON} UPDATE sites SET id = 7 WHERE id = 1`, MIXED],
    [`INSERT INTO sites VALUES (3, 'east'); ${OFF} ${REBUILD}`, MIXED],
  ])('in one transaction, is rolled back as a whole: %s', async (script, message) => {
    await run(SITES + DEVICES);
    await expect(run(script, true)).rejects.toThrow(message);
    expect(await state()).toBe(inShell(SITES + DEVICES));
  });

  it('runs ON DELETE actions by default, and for DROP TABLE only on request', async () => {
    await run(SITES + DEVICES);
    await run('DELETE FROM sites WHERE id = 1', true);
    expect(await valueOf('SELECT count(*) FROM devices')).toBe(1);
    await expect(run(REBUILD)).rejects.toThrow('would also delete');
    await run(`${ON} DROP TABLE sites`);
    expect(await valueOf('SELECT count(*) FROM devices')).toBe(0);
  });
});
