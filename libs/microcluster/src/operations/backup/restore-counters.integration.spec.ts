/** Neither a restore nor an import lets a table assign an AUTOINCREMENT id twice. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { dropContents } from '../../database/copy/write-contents.js';
import { ENGINES, type OpenDatabase } from '../../database/engine/engines.fixture.js';
import { INTERNAL_VERSION } from '../../database/migrations/apply/core-schema.js';
import { applyMigrations } from '../../database/migrations/apply/migrations.js';
import { inBulkTransaction } from '../../database/sql/bulk-transaction.js';
import { sessionsOf } from '../../database/sql/typeorm-session.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import { importDatabase } from '../import/import-database.js';
import { restoreBackup } from './restore-backup.js';
import { takeBackup } from './take-backup.js';

const { signal } = new AbortController();
const create = (name: string) => `CREATE TABLE ${name} (id INTEGER PRIMARY KEY AUTOINCREMENT, v)`;
const insert = (name: string, id: unknown = 'NULL') => `INSERT INTO ${name} (id) VALUES (${id})`;
const rebuild = [
  create('t2'),
  'INSERT INTO t2 SELECT * FROM t',
  'DROP TABLE t',
  'ALTER TABLE t2 RENAME TO t',
];

describe.each(ENGINES)('on $name', ({ open }) => {
  let database: OpenDatabase;
  let directory: string;
  let file: string;
  beforeAll(async () => {
    directory = await mkdtemp(path.join(tmpdir(), 'restore-counters-'));
    file = path.join(directory, 'backup');
    database = await open();
    await sessionsOf(database.dataSource)((session) => applyMigrations(session, { external: [] }));
  });
  afterAll(async () => {
    await database.close();
    await rm(directory, { recursive: true });
  });
  beforeEach(() =>
    inBulkTransaction(database.engine, signal, (connection) =>
      dropContents(connection, (table) => TABLE_REGISTRY.isApplicationTable(table), {}),
    ),
  );

  async function run(statements: string[], engine = database.engine) {
    for (const statement of statements) await engine.run(statement);
  }

  async function backUp() {
    const source = { application: '1', member: 'a', stateDir: directory, minimumFreeBytes: 0 };
    const bytes = await takeBackup({ ...source, sql: database.engine }, signal);
    await writeStreamAtomic(file, bytes, 0o600);
  }

  async function nextId() {
    await run([insert('t')]);
    return (await database.engine.run('SELECT CAST(max(id) AS TEXT) FROM t')).rows[0][0];
  }

  it.each([
    { name: 'the cluster is ahead', before: [create('t'), insert('t')], after: [insert('t', 7)] },
    { name: 'the backup has no counter', before: [create('t')], after: [insert('t', 7)] },
    {
      name: 'the backup is ahead',
      before: [create('t'), insert('t', 7), 'DELETE FROM t'],
      after: ['DROP TABLE t', create('t'), insert('t')],
    },
    {
      name: 'the names differ in case',
      before: [create('T'), insert('t')],
      after: ['DROP TABLE t', create('t'), insert('t', 7)],
    },
    {
      name: 'the counter exceeds 2^53',
      before: [create('t'), insert('t', 2n ** 62n)],
      after: [insert('t')],
      next: 2n ** 62n + 2n,
    },
    {
      name: 'a migration creates the table',
      before: [],
      after: [create('t'), insert('t', 7)],
      migration: [create('t')],
    },
    {
      name: 'a migration renames the table',
      before: [create('old'), insert('old')],
      after: ['ALTER TABLE old RENAME TO t', insert('t', 7)],
      migration: ['ALTER TABLE old RENAME TO t'],
    },
    {
      name: "a migration's rebuild loses the cluster's counter",
      before: [create('t'), insert('t')],
      after: [insert('t', 7)],
      migration: rebuild,
    },
    {
      name: "a migration's rebuild loses the backup's counter",
      before: [create('t'), insert('t', 7), 'DELETE FROM t'],
      after: ['DROP TABLE t', create('t')],
      migration: rebuild,
    },
    {
      name: 'a migration inserts a row',
      before: [create('t'), insert('t')],
      after: [insert('t', 6)],
      migration: [insert('t')],
    },
  ])('a restore keeps the larger counter if $name', async (given) => {
    const { before, after, migration = [], next = 8 } = given;
    await run(before);
    await backUp();
    await run(after);

    const versions = { internal: INTERNAL_VERSION, external: 0 };
    await restoreBackup(database.engine, file, 'It', versions, (it) => run(migration, it), signal);

    expect(await nextId()).toBe(String(next));
  });

  it('an import that replaces rows keeps the larger counter', async () => {
    await run([create('T'), insert('t')]);
    await backUp();
    await run(['DROP TABLE t', create('t'), insert('t', 7)]);

    await importDatabase(database.engine, file, { signal, replace: true });

    expect(await nextId()).toBe('8');
  });
});
