/** Tests migration dry runs on both engines. */
import { mkdtemp, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { SchemaUpdate } from '../../../settings/schema-update.js';
import { ENGINES, type OpenDatabase } from '../../engine/engines.fixture.js';
import { guardSchema } from '../apply/schema-guard.js';
import { applyMigrations } from '../apply/migrations.js';
import { executorOf, sessionsOf } from '../../sql/typeorm-session.js';
import { describeShortage } from './copy-resources.js';
import { measureDeletions } from './deleted-data.js';
import { dryRunMigrations, type DryRunDeps } from './dry-run.js';

const MIB = 1024 * 1024;
const createNotes: SchemaUpdate = async (db) => {
  await db.execute('CREATE TABLE notes (text TEXT)');
};
const uniqueNotes: SchemaUpdate = async (db) => {
  await db.execute('CREATE UNIQUE INDEX notes_by_text ON notes (text)');
};

describe.each(ENGINES)('migrations in a dry run on $name', ({ open }) => {
  let database: OpenDatabase;
  let stateDir: string;
  let events: object[];
  const steps = new Set<unknown>();
  const started = { event: 'schema-trial-started' };

  beforeAll(async () => {
    database = await open();
    await migrate(database, [createNotes]);
    await database.engine.run(
      `INSERT INTO core_cluster_members (name, address, certificate, schema_internal, schema_external, heartbeat, role)
         VALUES ('n1', 'a', 'c', 6, 1, '2026-01-01 00:00:00+00:00', 'voter')`,
    );
    await database.dataSource.transaction((manager) => guardSchema(executorOf(manager)));
  });
  afterAll(() => database.close());
  beforeEach(async () => {
    stateDir = await mkdtemp(path.join(tmpdir(), 'dry-run-'));
    events = [];
    steps.clear();
    await database.engine.run('DELETE FROM notes');
  });
  // Fails if the dry run has left files behind.
  afterEach(() => rmdir(stateDir));

  function migrate(
    { dataSource }: Pick<OpenDatabase, 'dataSource'>,
    external: readonly SchemaUpdate[],
  ) {
    return sessionsOf(dataSource)((session) =>
      applyMigrations(session, { extensions: [], external }),
    );
  }

  function dryRun(update: SchemaUpdate, limits: { timeoutMs?: number; minimumFreeBytes?: number }) {
    const keep = (event: { event: string; step?: unknown }) => {
      if (event.event === 'schema-trial-progress') steps.add(event.step);
      else events.push(event);
    };
    const target = { extensions: [], external: [createNotes, update] };
    const apply: DryRunDeps['apply'] = async (copy, progress, signal) => {
      const dataSource = database.dataSource.onEngine(copy);
      await dataSource.initialize();
      const measure = () =>
        sessionsOf(dataSource)((session) =>
          measureDeletions(session, progress, (options) =>
            applyMigrations(session, { ...target, ...options }),
          ),
        );
      return dataSource.withOptions({ signal }, measure).finally(() => dataSource.destroy());
    };
    const deps = { stateDir, timeoutMs: 60_000, minimumFreeBytes: 0, ...limits, apply };
    return dryRunMigrations(
      { ...deps, logger: { log: keep, warn: keep } },
      database.dataSource,
      new AbortController().signal,
    );
  }

  it('succeed on valid data, and do not change the real database', async () => {
    await database.engine.run(`INSERT INTO notes VALUES ('one'), ('two')`);
    await dryRun(uniqueNotes, {});
    expect(events).toEqual([
      started,
      { event: 'schema-tried', internal: [], external: [2], ms: expect.any(Number) },
    ]);
    expect([...steps]).toEqual(
      expect.arrayContaining(['Copying the data', 'Applying migration 2']),
    );
    await database.engine.run(`INSERT INTO notes VALUES ('one')`);
  });

  it.each([
    [
      [
        "ALTER TABLE notes ADD body DEFAULT ''",
        "UPDATE notes SET body = text WHERE text = 'one'",
        'ALTER TABLE notes DROP text',
      ],
      ['2 values of the column "notes"."text"'],
    ],
    [['DROP TABLE notes'], ['3 rows of the table "notes"']],
    [["DELETE FROM notes WHERE text = 'one'"], ['1 row of the table "notes"']],
    [
      [
        'ALTER TABLE notes ADD id',
        'ALTER TABLE notes DROP text',
        "ALTER TABLE notes ADD text DEFAULT ''",
      ],
      ['2 values of the column "notes"."text"'],
    ],
    [
      ['ALTER TABLE notes RENAME TO memos', "UPDATE memos SET text = nullif(text, 'one')"],
      ['1 value of the column "notes"."text"'],
    ],
    [['ALTER TABLE notes RENAME TO memos', 'ALTER TABLE memos RENAME text TO body'], undefined],
    [
      [
        'CREATE TEMP TABLE saved AS SELECT * FROM notes',
        'DROP TABLE notes',
        'CREATE TABLE notes (body TEXT)',
        'INSERT INTO notes SELECT text FROM saved',
        'DROP TABLE saved',
      ],
      undefined,
    ],
  ])('count what %j deletes', async (statements, deleted) => {
    await database.engine.run(`INSERT INTO notes VALUES ('one'), ('two'), (NULL)`);

    await dryRun(async (db) => {
      for (const sql of statements) await db.execute(sql);
    }, {});

    expect(events.slice(1)).toEqual([
      expect.objectContaining({ event: 'schema-tried' }),
      ...(deleted ? [{ event: 'schema-deletes-data', deleted }] : []),
    ]);
  });

  it('succeed beside a virtual table that cannot be counted', async () => {
    await database.engine.run(
      "CREATE VIRTUAL TABLE search USING fts5(text, content='', columnsize=0)",
    );
    try {
      await expect(database.engine.run('SELECT count(*) FROM search')).rejects.toThrow('scanning');

      await dryRun(uniqueNotes, {});

      expect(events).toEqual([started, expect.objectContaining({ event: 'schema-tried' })]);
    } finally {
      await database.engine.run('DROP TABLE search');
    }
  });

  it("fail on conflicting data, with the database's error message", async () => {
    await database.engine.run(`INSERT INTO notes VALUES ('one'), ('one')`);
    await expect(dryRun(uniqueNotes, {})).rejects.toThrow(
      /^Failed to apply update 2: .*UNIQUE constraint failed: notes.text/,
    );
    expect(events).toEqual([started]);
  });

  it('are skipped if time or disk space runs out', async () => {
    const endless: SchemaUpdate = async (db) => {
      await db.query(
        'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n',
      );
    };
    await dryRun(endless, { timeoutMs: 3_000 });
    await dryRun(uniqueNotes, { minimumFreeBytes: 2 ** 60 });
    await dryRun(endless, { timeoutMs: 0 });
    expect(events).toEqual([
      started,
      { event: 'schema-trial-skipped', reason: expect.any(String) },
      started,
      { event: 'schema-trial-skipped', reason: expect.stringContaining('MiB of disk') },
    ]);
  });
});

describe('the resources for a copy', () => {
  it.each([
    [{ database: 10 * MIB, disk: 40 * MIB, memory: 94 * MIB }, undefined],
    [
      { database: 10 * MIB, disk: 39 * MIB, memory: 94 * MIB },
      'it needs 40 MiB of disk, and 39 are free',
    ],
    [
      { database: 10 * MIB, disk: 40 * MIB, memory: 93 * MIB },
      'it needs 94 MiB of memory, and 93 are free',
    ],
  ])('%j', (resources, expected) => {
    expect(describeShortage(resources)).toBe(expected);
  });
});
