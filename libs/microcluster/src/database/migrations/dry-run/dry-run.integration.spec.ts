/** Tests migration dry runs on both engines. */
import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, rm, rmdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
} from 'vitest';
import type { SchemaUpdate } from '../../../settings/schema-update.js';
import { ENGINES, type OpenDatabase } from '../../engine/engines.fixture.js';
import { guardSchema } from '../apply/schema-guard.js';
import { applyMigrations } from '../apply/migrations.js';
import { executorOf, sessionsOf } from '../../sql/typeorm-session.js';
import { describeShortage } from './copy-resources.js';
import { openStandaloneNode } from '../../engine/standalone-node.js';
import { withinLimits } from './cluster-limits.js';
import { withCopy } from './database-copy.js';
import { measureDeletions } from './deleted-data.js';
import { dryRunMigrations, type DryRunDeps } from './dry-run.js';
import { memoryOf, surveyMemory } from './member-memory.js';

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
    return sessionsOf(dataSource)((session) => applyMigrations(session, { external }));
  }

  function dryRun(update: SchemaUpdate, limits: { timeoutMs?: number; minimumFreeBytes?: number }) {
    const keep = (event: { event: string; step?: unknown }) => {
      if (event.event === 'schema-trial-progress') steps.add(event.step);
      else events.push(event);
    };
    const target = { external: [createNotes, update] };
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

it('migrates a large copy only after its snapshot, until which the log holds the data a second time', async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'dry-run-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  async function* records() {
    yield { kind: 'object', type: 'table', name: 't', table: 't', sql: 'CREATE TABLE t (body)' };
    for (let row = 0; row < 60; row += 1)
      yield { kind: 'values', table: 't', columns: ['body'], rows: [[randomBytes(MIB)]] };
  }

  const files = await withCopy(directory, 'dqlite', records(), AbortSignal.timeout(60_000), () =>
    readdir(directory),
  );

  expect(files).toContainEqual(expect.stringMatching(/^snapshot-[\d-]+$/));
});

describe('a commit of 60 MiB', () => {
  const ROWS = `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 15360) SELECT randomblob(4000) FROM n`;
  const CREATE = `CREATE TABLE copy AS ${ROWS}`;
  const INSERT = `INSERT INTO t ${ROWS}`;
  const INCONCLUSIVE = /^DqliteError.*ran out of memory/;

  /** All sizes are in MiB. `free` is the size of the cluster's free pages. */
  async function commit(statement, { memory, largestTransaction, free = 0 }, allocatable?) {
    const directory = await mkdtemp(path.join(tmpdir(), 'dry-run-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const signal = AbortSignal.timeout(60_000);
    const node = await openStandaloneNode(directory, '127.0.0.1:1', signal, true);
    onTestFinished(() => node.close());
    await node.sql.run('CREATE TABLE t (body)');
    if (allocatable) await node.storage.setMemory(0, signal, allocatable * MIB);
    const limits = {
      memory: memory * MIB,
      largestTransaction: largestTransaction * MIB,
      size: { total: free * MIB, free: free * MIB },
      spareCapacity: Infinity,
    };
    const connection = await (await withinLimits(node, limits, signal)).acquire();
    onTestFinished(() => connection.release());
    await connection.begin('immediate');
    await connection.run(statement);
    return connection.commit().then(() => 'committed', String);
  }

  it.each([
    ['needs the limit of a schema change', 128, 0, /needs 13\d MiB/],
    ['needs only the limit of a restart if it mostly fills free pages', 128, 40, /^committed$/],
    ['cannot exceed the limit of a restart', 112, 40, /needs 12\d MiB/],
  ])('%s', async (_, memory, free, expected) => {
    expect(await commit(CREATE, { memory, largestTransaction: 100, free })).toMatch(expected);
  });

  it.each([4096, Infinity])(
    "states the smallest member's memory if only that member lacks it, and a majority has %d MiB",
    async (memory) => {
      expect(await commit(CREATE, { memory, largestTransaction: 50 })).toMatch(
        /needs 12\d MiB of memory on each member, and the smallest has 100 MiB.*at least 2\d MiB more/,
      );
    },
  );

  describe('for which the copy lacks memory', () => {
    it.each([
      [
        'exceeds the limit of a schema change',
        CREATE,
        128,
        100,
        0,
        /needs 13\d MiB.*they have 128/,
      ],
      ['exceeds the limit of a restart', CREATE, 112, 200, 0, /needs 12\d MiB.*they have 112/],
      ['is too large a transaction', CREATE, 1000, 50, 0, /change 6\d MiB in one transaction/],
      ['may fit, if it keeps the schema', INSERT, 112, 200, 0, INCONCLUSIVE],
      ['may fit, if it partly fills free pages', CREATE, 128, 100, 20, INCONCLUSIVE],
      ['fits the cluster', CREATE, 140, 100, 0, INCONCLUSIVE],
    ])('%s', async (_, statement, memory, largestTransaction, free, expected) => {
      // 80 MiB are enough for the pages in SQLite's cache, but not for their copies in the WAL.
      expect(await commit(statement, { memory, largestTransaction, free }, 80)).toMatch(expected);
    });
  });
});

describe("a survey of the members' memory", () => {
  it.each([
    { totals: [512, 1024, undefined], isLimited: true },
    { totals: [512, undefined, undefined], isLimited: false },
  ])('has both limits or neither for voters with $totals MiB', ({ totals, isLimited }) => {
    const memory = memoryOf(
      totals.map((total) => ({ role: 'voter', total: total && total * MIB })),
    );

    expect(Object.values(memory).map(Number.isFinite)).toEqual([isLimited, isLimited]);
  });

  it.each(['core_cluster_members', 'internal_cluster_members'])(
    'assumes no limit for a member of %s that it cannot ask',
    async (table) => {
      const stateDir = await mkdtemp(path.join(tmpdir(), 'dry-run-'));
      onTestFinished(() => rm(stateDir, { recursive: true }));
      for (const file of ['server.crt', 'server.key', 'cluster.crt'])
        await writeFile(path.join(stateDir, file), 'damaged');
      const database = await ENGINES[0].open();
      onTestFinished(() => database.close());
      await database.engine.run(
        `CREATE TABLE ${table} AS SELECT '127.0.0.1:1' AS address, 'voter' AS role`,
      );

      const memory = await surveyMemory(database.engine, stateDir, {});

      expect(memory).toEqual({ majority: Infinity, smallest: Infinity });
    },
  );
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
