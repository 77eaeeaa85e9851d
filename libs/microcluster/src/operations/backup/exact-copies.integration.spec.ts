/** Every way to copy a database preserves all of it, for generated schemas and values. */
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { SqliteEngine, type SqlEngine } from '@microcluster/dqlite';
import { writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ENGINES, type OpenDatabase } from '../../database/engine/engines.fixture.js';
import { moveToDqlite } from '../../database/engine/move-to-dqlite.js';
import { openStandaloneNode } from '../../database/engine/standalone-node.js';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import {
  describeDatabase,
  generatedDatabase,
  type GeneratedDatabase,
} from '../../database/copy/generated-database.fixture.js';
import {
  OUTDATED_ROWS,
  redefine,
  type OutdatedRows,
} from '../../database/copy/outdated-rows.fixture.js';
import { readContents } from '../../database/copy/read-contents.js';
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { dumpDatabase } from '../../database/copy/sql-dump.fixture.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { dropContents } from '../../database/copy/write-contents.js';
import { withConnection } from '../../database/sql/any-connection.js';
import { inBulkTransaction } from '../../database/sql/bulk-transaction.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { withCopy } from '../../database/migrations/dry-run/database-copy.js';
import { importDatabase } from '../import/import-database.js';
import { restoreBackup } from './restore-backup.js';
import { takeBackup } from './take-backup.js';

/** Set `COPY_RUNS=50` for a longer search. */
const FACTOR = Number(process.env['COPY_RUNS'] ?? 1);
const ADDRESS = '127.0.0.1:1';
const { signal } = new AbortController();
const isApplicationTable = (table: string): boolean => TABLE_REGISTRY.isApplicationTable(table);

let root: string;
beforeAll(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'exact-copies-'));
});
afterAll(() => rm(root, { recursive: true }));

/** Checks `property` with `runs` databases, each with an empty directory. */
function forGeneratedDatabases(
  runs: number,
  property: (generated: GeneratedDatabase, directory: string) => Promise<void>,
): Promise<void> {
  const check = fc.property(generatedDatabase, async (generated) =>
    property(generated, await mkdtemp(path.join(root, 'run-'))),
  );
  return fc.assert(check, { numRuns: runs * FACTOR, endOnFailure: true });
}

function describeAll(engine: SqlEngine, generated: GeneratedDatabase): Promise<unknown> {
  return withConnection(engine, signal, (connection) =>
    describeDatabase(connection, generated, isApplicationTable),
  );
}

/** Replaces the application's part of the database, and describes the result. */
async function create(engine: SqlEngine, generated: GeneratedDatabase): Promise<unknown> {
  await withConnection(engine, signal, async (connection) => {
    await connection.begin('immediate');
    await dropContents(connection, isApplicationTable, {});
    for (const statement of generated.statements) await connection.run(statement);
    await connection.commit();
  });
  return describeAll(engine, generated);
}

async function withFile<T>(file: string, work: (engine: SqlEngine) => Promise<T>): Promise<T> {
  const engine = new SqliteEngine({ file });
  await engine.open();
  return work(engine).finally(() => engine.close());
}

const withHeaderFields = (value: number): GeneratedDatabase => ({
  statements: [`PRAGMA user_version = ${value}`, `PRAGMA application_id = ${value}`],
  queries: [],
});

/** An import computes generated columns again, so only the other copies keep these. */
const STORED_COLUMNS: OutdatedRows = {
  name: 'stored columns whose expressions have another result now',
  statements: [
    `CREATE TABLE t (half AS (net / 2), gross REAL NOT NULL GENERATED ALWAYS AS (net * 2) STORED UNIQUE, -- why
       net PRIMARY KEY, "a,b" CONSTRAINT label AS ('No. ' || gross) stored) WITHOUT ROWID`,
    'INSERT INTO t (net) VALUES (2), (4)',
    ...redefine('net * 2', 'net * 0'),
  ],
  query: 'SELECT * FROM t ORDER BY gross',
  rows: [
    [1, 4, 2, 'No. 4.0'],
    [2, 8, 4, 'No. 8.0'],
  ],
};

async function load(engine: SqlEngine, statements: readonly string[]): Promise<void> {
  await inBulkTransaction(engine, signal, async (connection) => {
    await dropContents(connection, isApplicationTable, {});
    for (const statement of statements) await connection.run(statement);
  });
}

describe.each(ENGINES)('on $name', ({ name, open }) => {
  let database: OpenDatabase;
  let engine: SqlEngine;
  beforeAll(async () => {
    database = await open();
    ({ engine } = database);
    await sessionsOf(database.dataSource)((session) => applyMigrations(session, { external: [] }));
  });
  afterAll(() => database.close());

  async function backUpAndRestore(
    stateDir: string,
    update: (restoring: SqlEngine) => Promise<void> = async () => undefined,
  ): Promise<void> {
    const file = path.join(stateDir, 'backup');
    const source = { sql: engine, application: '1', member: 'c1', stateDir, minimumFreeBytes: 0 };
    await writeStreamAtomic(file, await takeBackup(source, signal), 0o600);
    await create(engine, withHeaderFields(99));
    const versions = { internal: INTERNAL_VERSION, external: 0 };
    await restoreBackup(engine, file, 'The backup', versions, update, signal);
  }

  it('a restored backup equals the original', () =>
    forGeneratedDatabases(8, async (generated, stateDir) => {
      const original = await create(engine, generated);
      await backUpAndRestore(stateDir);
      expect(await describeAll(engine, generated)).toEqual(original);
    }));

  it.each([...OUTDATED_ROWS, STORED_COLUMNS])('a backup restores $name', async (outdated) => {
    await load(engine, outdated.statements);
    const schema = () => dumpDatabase(engine, { schemaOnly: true, signal });
    const original = await schema();
    await backUpAndRestore(await mkdtemp(path.join(root, 'run-')));
    expect((await engine.run(outdated.query)).rows).toEqual(outdated.rows);
    expect(await schema()).toBe(original);
  });

  it('a backup restores a foreign key that SQLite cannot check', async () => {
    await load(engine, ['CREATE TABLE parent (a)', 'CREATE TABLE t (a REFERENCES parent (a))']);
    await expect(backUpAndRestore(await mkdtemp(path.join(root, 'run-')))).resolves.toBeUndefined();
  });

  it('the migrations of a restore get the constraints and generated columns', async () => {
    await load(engine, [
      'CREATE TABLE t (net CHECK (net > 0), gross AS (net * 2) STORED)',
      'INSERT INTO t VALUES (1)',
    ]);
    await backUpAndRestore(await mkdtemp(path.join(root, 'run-')), async (restoring) => {
      await expect(restoring.run('INSERT INTO t (net) VALUES (0)')).rejects.toThrow('CHECK');
      await restoring.run('INSERT INTO t (net) VALUES (2)');
    });
    expect((await engine.run('SELECT gross FROM t')).rows).toEqual([[2], [4]]);
  });

  it.each(OUTDATED_ROWS)('an import accepts $name', async ({ statements, query, rows }) => {
    const file = path.join(await mkdtemp(path.join(root, 'run-')), 'source.db');
    await withFile(file, (source) => load(source, statements));
    await load(engine, []);
    await importDatabase(engine, file, { signal });
    expect((await engine.run(query)).rows).toEqual(rows);
  });

  it('a decimal keeps its last bit in a row with more values than dqlite binds', async () => {
    const others = Array.from({ length: 300 }, (_, at) => `c${at}`);
    // SQLite 3.40 reads the literal 65.867089 as the neighboring number.
    const statements = [
      `CREATE TABLE t (${others.join()}, price)`,
      'INSERT INTO t (price) VALUES (65867089 / 1e6)',
    ];
    await create(engine, { statements, queries: [] });
    const directory = await mkdtemp(path.join(root, 'run-'));
    const { rows } = await withConnection(engine, signal, (connection) =>
      withCopy(directory, name, readContents(connection, {}), signal, (copy) =>
        copy.run('SELECT price FROM t'),
      ),
    );
    expect(rows).toEqual([[65.867089]]);
  });

  it("a dump that SQLite's shell has loaded equals the original", () =>
    forGeneratedDatabases(8, async (generated, directory) => {
      const original = await create(engine, generated);
      const file = path.join(directory, 'loaded.db');
      const input = await dumpDatabase(engine, { schemaOnly: false, signal });
      execFileSync('sqlite3', ['-bail', file], { input });
      expect(await withFile(file, (loaded) => describeAll(loaded, generated))).toEqual(original);
    }));

  it('the copy for a migration dry run equals the original', () =>
    forGeneratedDatabases(2, async (generated, directory) => {
      const original = await create(engine, generated);
      const copied = await withConnection(engine, signal, (connection) =>
        withCopy(directory, name, readContents(connection, {}), signal, (copy) =>
          describeAll(copy, generated),
        ),
      );
      expect(copied).toEqual(original);
    }));

  it('an imported file, reordered by VACUUM, equals the original', () =>
    forGeneratedDatabases(8, async (generated, directory) => {
      const file = path.join(directory, 'source.db');
      await withFile(file, (source) => create(source, generated));
      execFileSync('sqlite3', [file, 'VACUUM']);
      const original = await withFile(file, (source) => describeAll(source, generated));
      await create(engine, withHeaderFields(0));
      await importDatabase(engine, file, { signal });
      expect(await describeAll(engine, generated)).toEqual(original);
      // Now every table exists, as if migrations had created it.
      await importDatabase(engine, file, { signal, replace: true });
      expect(await describeAll(engine, generated)).toMatchObject({
        ...Object(original),
        counters: expect.anything(),
      });
    }));
});

it('a database that has moved to dqlite equals the original', () =>
  forGeneratedDatabases(2, async (generated, parent) => {
    const directory = path.join(parent, 'database');
    await mkdir(directory);
    const file = path.join(directory, 'embedded.db');
    const original = await withFile(file, (embedded) => create(embedded, generated));
    await moveToDqlite({ directory, address: ADDRESS, signal });
    const node = await openStandaloneNode(directory, ADDRESS, signal);
    expect(await describeAll(node.sql, generated).finally(() => node.close())).toEqual(original);
  }));

it.each([...OUTDATED_ROWS, STORED_COLUMNS])(
  'a move to dqlite keeps $name',
  async ({ statements, query, rows }) => {
    const directory = await mkdtemp(path.join(root, 'run-'));
    await withFile(path.join(directory, 'embedded.db'), (embedded) => load(embedded, statements));
    await moveToDqlite({ directory, address: ADDRESS, signal });
    const node = await openStandaloneNode(directory, ADDRESS, signal);
    expect((await node.sql.run(query).finally(() => node.close())).rows).toEqual(rows);
  },
);
