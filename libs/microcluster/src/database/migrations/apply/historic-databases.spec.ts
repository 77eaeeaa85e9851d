/** Databases from every supported framework version and every earlier application version must migrate to the same schema as a new one. */
import type { MigrationInterface, QueryRunner } from 'typeorm';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ExternalUpdate, SqlExecutor } from '../../../settings/schema-update.js';
import { ENGINES, type OpenDatabase } from '../../engine/engines.fixture.js';
import type { SqlSession } from '../../sql/sql-session.js';
import { sessionsOf } from '../../sql/typeorm-session.js';
import { recordSchemaVersion } from '../../tables/schema-versions.js';
import { INTERNAL_MIGRATIONS, INTERNAL_VERSION } from './core-schema.js';
import { applyMigrations } from './migrations.js';

const NOW = new Date('2024-10-22T11:22:33Z');

class CreateItems1 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    await runner.query('CREATE TABLE items (id INTEGER PRIMARY KEY, name TEXT NOT NULL)');
    await runner.query(`INSERT INTO items VALUES (1, 'first')`);
  }
  async down(): Promise<void> {
    await Promise.reject(new Error('migrations are never reverted'));
  }
}

async function addNotes2(executor: SqlExecutor): Promise<void> {
  await executor.execute(`ALTER TABLE items ADD COLUMN notes TEXT NOT NULL DEFAULT ''`);
  await executor.execute('CREATE INDEX items_by_name ON items (name)');
}

class RebuildItems3 extends CreateItems1 {
  override async up(runner: QueryRunner): Promise<void> {
    await runner.query(
      'CREATE TABLE items_new (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, notes TEXT)',
    );
    await runner.query('INSERT INTO items_new SELECT id, name, notes FROM items');
    await runner.query('DROP TABLE items');
    await runner.query('ALTER TABLE items_new RENAME TO items');
  }
}

const EXTERNAL: readonly ExternalUpdate[] = [CreateItems1, addNotes2, RebuildItems3];

/** Describes a schema: the columns, constraints, indexes and foreign keys of each table, and the versions. */
async function factsOf(executor: SqlExecutor): Promise<unknown> {
  const tables = await executor.query(
    `SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite_%' ORDER BY name`,
  );
  const facts: Record<string, unknown> = {};
  for (const { name } of tables) {
    facts[String(name)] = {
      columns: await executor.query(
        `SELECT name, type, "notnull", dflt_value, pk FROM pragma_table_info(?) ORDER BY cid`,
        [String(name)],
      ),
      indices: await executor.query(
        `SELECT list."unique", list.origin, group_concat(info.name) AS columns
           FROM pragma_index_list(?) AS list, pragma_index_info(list.name) AS info
          GROUP BY list.name ORDER BY list."unique", list.origin, columns`,
        [String(name)],
      ),
      references: await executor.query(
        `SELECT "table", "from", "to", on_delete FROM pragma_foreign_key_list(?) ORDER BY id`,
        [String(name)],
      ),
      increments: await executor.query(
        `SELECT sql LIKE '%AUTOINCREMENT%' AS value FROM sqlite_master WHERE name = ?`,
        [String(name)],
      ),
    };
  }
  return {
    facts,
    others: await executor.query(
      `SELECT type, name FROM sqlite_master WHERE type <> 'table' AND name NOT LIKE 'sqlite_%' ORDER BY name`,
    ),
    versions: await executor.query('SELECT version, type FROM schemas ORDER BY type, version'),
    items: await executor.query('SELECT id, name, notes FROM items'),
  };
}

/** Builds a database that has `internal` framework migrations and `external` application migrations. */
async function makeHistoric(
  session: SqlSession,
  internal: number,
  external: number,
): Promise<void> {
  await session.transaction(async () => {
    for (const [at, update] of INTERNAL_MIGRATIONS.slice(0, internal).entries()) {
      await update(session);
      await recordSchemaVersion(session, 'internal', at + 1, NOW);
    }
    for (const [at, update] of EXTERNAL.slice(0, external).entries()) {
      await runExternal(session, update);
      await recordSchemaVersion(session, 'external', at + 1, NOW);
    }
  });
}

async function runExternal(session: SqlSession, update: ExternalUpdate): Promise<void> {
  if (update === addNotes2) return addNotes2(session);
  const { queryRunner } = session;
  if (queryRunner === undefined) throw new Error('the session has no query runner');
  const migration = update === CreateItems1 ? new CreateItems1() : new RebuildItems3();
  await migration.up(queryRunner);
}

async function upgraded(
  database: OpenDatabase,
  past: (session: SqlSession) => Promise<void>,
): Promise<unknown> {
  return sessionsOf(database.dataSource)(async (session) => {
    await past(session);
    await applyMigrations(session, { external: EXTERNAL, now: NOW });
    return factsOf(session);
  });
}

describe.each(ENGINES)('on $name', ({ open }) => {
  let expected: unknown;
  let historic: OpenDatabase;
  beforeAll(async () => {
    const fresh = await open();
    expected = await upgraded(fresh, () => Promise.resolve());
    await fresh.close();
  });
  beforeEach(async () => {
    historic = await open();
  });
  afterEach(() => historic.close());

  it.each([5, INTERNAL_VERSION])(
    'migrates a database at internal version %i to the schema of a new one',
    async (internal) => {
      const external = internal % (EXTERNAL.length + 1);
      const past = (session: SqlSession) => makeHistoric(session, internal, external);
      expect(await upgraded(historic, past)).toEqual(expected);
    },
  );

  it.each([1, 4])('rejects the internal version %i, and says what to do', async (internal) => {
    const past = (session: SqlSession) => makeHistoric(session, internal, 0);
    await expect(upgraded(historic, past)).rejects.toThrow('Upgrade the Go application');
  });
});
