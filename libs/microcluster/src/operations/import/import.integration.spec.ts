/** Imports of databases and scripts on both engines. */
import { execFileSync } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ENGINES, type OpenDatabase } from '../../database/engine/engines.fixture.js';
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { redefine } from '../../database/copy/outdated-rows.fixture.js';
import { dumpDatabase } from '../../database/copy/sql-dump.fixture.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { dropContents } from '../../database/copy/write-contents.js';
import { inBulkTransaction } from '../../database/sql/bulk-transaction.js';
import { limits as resultLimits, runSqlBatch } from '../../database/sql/sql-batch.fixture.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { importDatabase, type DatabaseImportRun } from './import-database.js';
import { importSql, type SqlImportRun } from './import-sql.js';

const { signal } = new AbortController();

let directory: string;
let file: string;
beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'import-'));
  file = path.join(directory, 'source');
});
afterEach(() => rm(directory, { recursive: true }));

const inFile = (sql: string): unknown => execFileSync('sqlite3', ['-bail', file], { input: sql });

describe.each(ENGINES)('on $name', ({ open }) => {
  let database: OpenDatabase;
  beforeAll(async () => {
    database = await open();
    await sessionsOf(database.dataSource)((session) => applyMigrations(session, { external: [] }));
  });
  afterAll(() => database.close());
  afterEach(() =>
    inBulkTransaction(database.engine, signal, (connection, limits) =>
      dropContents(connection, (table) => TABLE_REGISTRY.isApplicationTable(table), limits),
    ),
  );

  const inCluster = (sql: string) => runSqlBatch(database.engine, sql, { signal });
  const select = async (sql: string) => (await database.engine.run(sql)).rows;
  const dump = () => dumpDatabase(database.engine, { schemaOnly: false, signal });

  describe('the import of a database', () => {
    const run = (options: Partial<DatabaseImportRun> = {}) =>
      importDatabase(database.engine, file, { signal, ...options });

    it('matches columns by name, and keeps rowids and stored values', async () => {
      await inCluster(
        `CREATE TABLE t (done BOOLEAN, added TEXT DEFAULT 'new', at DATETIME, Id TEXT PRIMARY KEY, n INTEGER)`,
      );
      inFile(`CREATE TABLE T (id TEXT PRIMARY KEY, at DATETIME, done BOOLEAN, n TEXT);
        INSERT INTO t (rowid, id, at, done, n) VALUES (-3, 'a', '2024-01-31 12:00:00.000', NULL, '12'), (8, 'b', 1.5, 2, 'x')`);
      expect(await run()).toEqual({ tables: 1, rows: 2, notes: [] });
      expect(await select('SELECT rowid, id, quote(at), quote(done), added, n FROM t')).toEqual([
        [-3, 'a', `'2024-01-31 12:00:00.000'`, 'NULL', 'new', 12],
        [8, 'b', '1.5', '2', 'new', 'x'],
      ]);
    });

    it.each([
      ['that it creates', undefined, ''],
      ['without a rowid', undefined, 'WITHOUT ROWID'],
      ['that exists', '(Gross REAL AS (net * 3) STORED, net, id TEXT, same AS (net) STORED)', ''],
      ['with another key', '(id INTEGER PRIMARY KEY, net, gross AS (net * 3), same AS (net))', ''],
    ])('reports the generated values that change in a table %s', async (_what, target, options) => {
      if (target !== undefined) await inCluster(`CREATE TABLE t ${target}`);
      inFile(`CREATE TABLE t (id INT PRIMARY KEY, net, gross AS (net * 2) STORED, same AS (net) STORED) ${options};
        INSERT INTO t SELECT 1000 - value, nullif(value % 3, 2) FROM generate_series(1, 900);
        ${redefine('net * 2', 'net * 3').join(';')}`);
      const { notes } = await run();
      expect(notes.filter((note) => !note.startsWith('Created'))).toEqual([
        'Computed other values for the generated column "t"."gross" in 300 rows',
      ]);
      expect(await select('SELECT count(*) FROM t WHERE gross = 3')).toEqual([[300]]);
    });

    it('loads children before their parents, and never reuses an ID', async () => {
      const schema = `CREATE TABLE books (id INTEGER PRIMARY KEY AUTOINCREMENT, author REFERENCES authors (id));
        CREATE TABLE authors (id INTEGER PRIMARY KEY AUTOINCREMENT);`;
      await inCluster(`${schema} INSERT INTO authors VALUES (50); DELETE FROM authors`);
      inFile(`${schema} INSERT INTO authors VALUES (1); INSERT INTO books VALUES (1, 1), (9, 1);
        DELETE FROM books WHERE id = 9`);
      await run();
      await inCluster('INSERT INTO books (author) VALUES (1); INSERT INTO authors DEFAULT VALUES');
      expect(await select('SELECT max(books.id), max(authors.id) FROM books, authors')).toEqual([
        [10, 51],
      ]);
      await expect(inCluster('INSERT INTO books (author) VALUES (7)')).rejects.toThrow(
        'FOREIGN KEY',
      );
    });

    it('fires only the triggers that the file does not have, and keeps their order', async () => {
      const schema = `CREATE TABLE t (body); CREATE TABLE audit (entry);
        CREATE TRIGGER audited AFTER INSERT ON t BEGIN INSERT INTO audit VALUES (new.body); END;`;
      await inCluster(`${schema} CREATE VIRTUAL TABLE search USING fts5(body, content=t);
        CREATE TRIGGER indexed AFTER INSERT ON t BEGIN INSERT INTO search (rowid, body) VALUES (new.rowid, new.body); END`);
      inFile(`${schema} INSERT INTO t VALUES ('apple'); CREATE INDEX old ON t (body)`);
      expect((await run()).notes).toEqual([
        `Skipped indexes and triggers that the cluster's tables do not have: "old"`,
        'Ran triggers that the file does not have: "indexed"',
      ]);
      expect(await select(`SELECT entry, body FROM audit, search ('apple')`)).toEqual([
        ['apple', 'apple'],
      ]);
      const triggers = `SELECT name FROM sqlite_master WHERE type = 'trigger' AND tbl_name = 't'`;
      expect(await select(triggers)).toEqual([['audited'], ['indexed']]);
    });

    it("skips the framework's and TypeORM's tables, and reports that", async () => {
      inFile(await dump());
      inFile(`INSERT INTO core_token_records (name, secret) VALUES ('c2', 'secret');
        CREATE TABLE "migrations" ("id" integer PRIMARY KEY AUTOINCREMENT NOT NULL, "timestamp" bigint NOT NULL, "name" varchar NOT NULL);
        CREATE TABLE core_settings (a); INSERT INTO core_settings VALUES (1)`);
      expect(await run()).toEqual({
        tables: 1,
        rows: 1,
        notes: [
          expect.stringMatching(/^Skipped the framework's tables: .*"core_token_records"/),
          `Skipped TypeORM's own tables: "migrations"`,
          'Created tables and views that no migration has created: "core_settings"',
        ],
      });
      expect(await select('SELECT count(*) FROM core_token_records')).toEqual([[0]]);
    });

    it('deletes existing rows only with replace, and only in the imported tables', async () => {
      const schema = 'CREATE TABLE a (x); CREATE TABLE b (x);';
      await inCluster(`${schema} INSERT INTO a VALUES ('seed'); INSERT INTO b VALUES ('seed')`);
      inFile(`${schema} INSERT INTO a VALUES ('file'); INSERT INTO b VALUES ('file')`);
      await expect(run()).rejects.toThrow(
        'These tables already have rows: "a" (1), "b" (1). Pass --replace',
      );
      await expect(run({ exclude: ['c'] })).rejects.toThrow(
        'has no table, view, index or trigger "c" to exclude',
      );
      expect((await run({ replace: true, exclude: ['B'] })).notes).toEqual([
        'Deleted the previous rows of: "a" (1)',
      ]);
      expect(await select('SELECT a.x, b.x AS y FROM a, b')).toEqual([['file', 'seed']]);
    });

    it.each([
      [
        'a column that the cluster lacks',
        't (a)',
        't (a, b)',
        'cannot store these columns of the file: "b"',
      ],
      [
        'a missing required column',
        't (a, b NOT NULL)',
        't AS SELECT 1 AS a',
        'the table "t": NOT NULL constraint failed: t.b',
      ],
      [
        'a string that would lose its leading zeros',
        't (a INT)',
        `t AS SELECT '007' AS a`,
        `would change the value '007'`,
      ],
      [
        'an integer that would be rounded',
        't (a REAL)',
        't AS SELECT 9007199254740993 AS a',
        'would change the value 9007199254740993',
      ],
      [
        'a row that would be ignored',
        't (a UNIQUE ON CONFLICT IGNORE)',
        't AS SELECT 1 AS a UNION ALL SELECT 1',
        '2 rows in the file, but would have 1',
      ],
      [
        'an orphan',
        't (a REFERENCES first (id))',
        't AS SELECT 5 AS a',
        'do not exist: 1 from "t" to "first"',
      ],
      ['a violated CHECK', 't (a CHECK (a > 0))', 't AS SELECT 0 AS a', 'CHECK constraint failed'],
      ['a reserved name', 't (a)', 'schemas (a)', 'The table name "schemas" is reserved'],
      [
        'a view of the join tokens',
        't (a)',
        't (a); CREATE VIEW v AS SELECT * FROM core_token_records',
        'uses the reserved table core_token_records',
      ],
      [
        'a virtual table with another definition',
        't (a); CREATE VIRTUAL TABLE v USING fts5(a)',
        't (a); CREATE VIRTUAL TABLE v USING fts5(b)',
        'has a different definition',
      ],
    ])('rejects %s, and changes nothing', async (_what, target, source, message) => {
      const first = 'CREATE TABLE first (id INTEGER PRIMARY KEY);';
      await inCluster(`${first} CREATE TABLE ${target}`);
      inFile(`${first} INSERT INTO first VALUES (1); CREATE TABLE ${source}`);
      const before = await dump();
      await expect(run()).rejects.toMatchObject({
        code: 'CONFLICT',
        message: expect.stringContaining(message),
      });
      expect(await dump()).toBe(before);
    });

    it('keeps definitions that have double-quoted strings', async () => {
      inFile(`CREATE TABLE t (a CHECK (a <> "bad"), b, c AS (b || "!") STORED, d AS (c || "?"));
        INSERT INTO t VALUES (1, 'old');
        CREATE INDEX i ON t (a) WHERE b = "old"; CREATE VIEW v AS SELECT d || "." FROM t;
        CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET b = "new" WHERE b ISNULL; END`);
      expect((await run()).notes).toEqual([expect.stringMatching(/^Created tables/)]);
      await inCluster('INSERT INTO t (a) VALUES (2)');
      expect(await select('SELECT * FROM v')).toEqual([['old!?.'], ['new!?.']]);
      await expect(inCluster(`INSERT INTO t (a) VALUES ('bad')`)).rejects.toThrow('CHECK');
    });

    describe("with the application's own extensions", () => {
      /** The shell lacks them too, so the file is created with built-in names. */
      const withExtensions = (sql: string) =>
        inFile(`CREATE TABLE plain (a); INSERT INTO plain VALUES (1); ${sql};
          PRAGMA writable_schema = ON;
          UPDATE sqlite_master SET sql = replace(replace(replace(replace(sql,
            'NOCASE', 'LOCALIZED'), 'upper(', 'shout('), 'fts4', 'vec0'), 'porter', 'jieba')`);
      const ROWS = `INSERT INTO t (a) VALUES ('a'), ('B'), ('c')`;
      const COPY = 'BEGIN INSERT INTO plain VALUES (upper(1)); END';

      it.each([
        ['t', 'collation LOCALIZED', `CREATE TABLE t (a COLLATE NOCASE UNIQUE); ${ROWS}`],
        [
          't',
          'collation LOCALIZED',
          `CREATE TABLE t (a COLLATE NOCASE PRIMARY KEY) WITHOUT ROWID; ${ROWS}`,
        ],
        ['t', 'function shout', `CREATE TABLE t (a, b TEXT NOT NULL AS (upper(a))); ${ROWS}`],
        ['t', 'function shout', `CREATE TABLE t (a CHECK (upper(a) > '')); ${ROWS}`],
        ['t', 'function shout', `CREATE TABLE t (a, b DEFAULT (upper('x'))); ${ROWS}`],
        ['t', 'module vec0', `CREATE VIRTUAL TABLE t USING fts4(a); ${ROWS}`],
        [
          't',
          'tokenizer jieba',
          `CREATE VIRTUAL TABLE t USING fts5(a, tokenize = 'porter ascii'); ${ROWS}`,
        ],
        ['i', 'collation LOCALIZED', 'CREATE INDEX i ON plain (a COLLATE NOCASE)'],
        ['i', 'function shout', 'CREATE INDEX i ON plain (upper(a)) WHERE upper(a) > 0'],
        [
          'v',
          'collation LOCALIZED',
          'CREATE VIEW v AS SELECT a FROM plain ORDER BY a COLLATE NOCASE',
        ],
        ['v', 'function shout', 'CREATE VIEW v AS SELECT upper(a) FROM plain'],
        ['g', 'function shout', `CREATE TRIGGER g AFTER INSERT ON plain ${COPY}`],
        ['g', 'function shout', `CREATE TRIGGER g AFTER UPDATE OF a ON plain ${COPY}`],
        ['g', 'function shout', `CREATE TRIGGER g BEFORE DELETE ON plain ${COPY}`],
      ])('names "%s" with its %s, and imports the rest without it: %s', async (name, what, sql) => {
        withExtensions(sql);
        const before = await dump();
        await expect(run()).rejects.toThrow(
          `Cannot import "${name}", because the cluster has no ${what}. Leave out`,
        );
        expect(await dump()).toBe(before);
        await run({ exclude: [name] });
        await inCluster('UPDATE plain SET a = a + 1');
        expect(await select('SELECT a FROM plain')).toEqual([[2]]);
      });

      it.each([
        'CREATE TABLE t (a TEXT COLLATE NOCASE UNIQUE)',
        'CREATE TABLE t (a TEXT COLLATE NOCASE PRIMARY KEY) WITHOUT ROWID',
        'CREATE TABLE t (a, b TEXT NOT NULL AS (upper(a)))',
        'CREATE TABLE t (a); CREATE INDEX i ON t (a COLLATE "NOCASE" DESC)',
        'CREATE TABLE t (a); CREATE UNIQUE INDEX i ON t (upper(a))',
        `CREATE TABLE t (a CHECK (upper(a) > '')); CREATE TRIGGER g AFTER DELETE ON t ${COPY}`,
      ])('fills a table that a migration has created: %s', async (sql) => {
        await inCluster('CREATE TABLE t (a TEXT UNIQUE)');
        withExtensions(`${sql}; ${ROWS}`);
        await run();
        expect(await select('SELECT a FROM t ORDER BY a')).toEqual([['B'], ['a'], ['c']]);
      });

      it('reports a trigger that uses an excluded table', async () => {
        withExtensions(`CREATE VIRTUAL TABLE t USING fts4(a);
          CREATE TRIGGER g AFTER INSERT ON plain BEGIN INSERT INTO t VALUES (new.a); END`);
        expect((await run({ exclude: ['t'] })).notes).toContain(
          'Writes to "plain" will fail: no such table: main.t',
        );
      });
    });

    it.each(['t', 'by_a', 'words_segdir', 'the list of free pages'])(
      'rejects a file with a damaged page of %s',
      async (name) => {
        const page = inFile(`PRAGMA page_size = 4096;
          CREATE VIRTUAL TABLE words USING fts4(a, content=''); INSERT INTO words (docid, a) VALUES (1, 'apple');
          CREATE TABLE t (a); CREATE INDEX by_a ON t (a); INSERT INTO t VALUES (1);
          CREATE TABLE dropped (a); DROP TABLE dropped;
          SELECT ifnull(max(rootpage), (SELECT * FROM pragma_page_count)) FROM sqlite_master WHERE name = '${name}'`);
        const start = (Number(String(page)) - 1) * 4096;
        await writeFile(file, (await readFile(file)).fill(0x7f, start + 1, start + 16));
        await expect(run()).rejects.toThrow('Cannot read the database: ');
      },
    );

    it('rejects a file that is not an intact database in UTF-8', async () => {
      inFile(`PRAGMA encoding = 'UTF-16le'; CREATE TABLE t AS SELECT zeroblob(50000) AS a`);
      const bytes = await readFile(file);
      await expect(run()).rejects.toThrow('is encoded in UTF-16le');
      await writeFile(file, bytes.subarray(0, 20_000));
      await expect(run()).rejects.toThrow('Cannot read the database: ');
      for (const text of ['', 'CREATE TABLE t (a);']) {
        await writeFile(file, text);
        await expect(run()).rejects.toThrow('The file is not a SQLite database');
      }
    });
  });

  describe('the import of a script', () => {
    const run = async (script: string, options: Partial<SqlImportRun> = {}) => {
      await writeFile(file, script);
      return importSql(database.engine, file, { signal, limits: resultLimits, ...options });
    };
    const TWO_ROWS = 'INSERT INTO t VALUES (1);\n\nINSERT INTO t VALUES (2);\n';
    beforeEach(async () => void (await inCluster('CREATE TABLE t (a UNIQUE)')));

    it('counts statements and rows', async () => {
      const imported = await run(`BEGIN; ${TWO_ROWS} SELECT * FROM t; COMMIT`);
      expect(imported).toEqual({ statements: 5, rows: 2, discarded: 1 });
    });

    it.each([
      [true, '(statement 3 of 4, line 4)', 0],
      [
        false,
        '(statement 3 of 4, line 4). Statements 1 to 2 were committed. Statement 3 failed',
        2,
      ],
    ])('with transaction: %s, fails with %s', async (transaction, position, left) => {
      await expect(run(TWO_ROWS + TWO_ROWS, { transaction })).rejects.toThrow(position);
      expect(await select('SELECT count(*) FROM t')).toEqual([[left]]);
    });

    it.each([
      ['DROP TABLE schemas', 'would break the cluster'],
      ['CREATE TABLE IF NOT EXISTS "core_cluster_members" (id)', 'the dump of a whole cluster'],
    ])('runs nothing of a script that ends with %s', async (statement, message) => {
      await expect(run(TWO_ROWS + statement)).rejects.toThrow(message);
      expect(await select('SELECT count(*) FROM t')).toEqual([[0]]);
    });

    it('rolls back and releases the write lock when it is aborted', async () => {
      const abort = new AbortController();
      const options = { transaction: true, signal: abort.signal, onProgress: () => abort.abort() };
      await expect(run(TWO_ROWS, options)).rejects.toThrow('statement 2 of 2');
      await inCluster('INSERT INTO t VALUES (9)');
      expect(await select('SELECT a FROM t')).toEqual([[9]]);
    });
  });
});
