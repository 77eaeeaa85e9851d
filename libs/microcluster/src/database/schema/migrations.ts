/**
 * Migrates a database to this release's schema: the framework's migrations, then the features', then the application's
 * (protocol.md, "Schema versions").
 */
import { isDeepStrictEqual } from 'node:util';
import { createMetadataTable } from '@microcluster/dqlite/internal';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { MigrationInterface } from 'typeorm';
import type { Feature } from '../../settings/features.js';
import type { ExternalUpdate } from '../../settings/schema-update.js';
import { withoutForeignKeys } from '../sql/foreign-keys.js';
import type { SqlSession } from '../sql/sql-session.js';
import { DatabaseEpoch } from '../tables/database-epoch.js';
import { FeaturesTable, type StoredFeature } from '../tables/features-table.js';
import {
  readSchemaVersions,
  recordSchemaVersion,
  type SchemaKind,
} from '../tables/schema-versions.js';
import { INTERNAL_MIGRATIONS } from './core-schema.js';
import { SchemaUpdateError } from './schema-update-error.js';
import { findMisplacedMigration, recordMigrationNames } from './migration-order.js';

/** The schema that {@link applyMigrations} migrates to. */
export interface SchemaTarget {
  /** The daemon's API extensions, including the internal ones. */
  readonly extensions: readonly string[];
  /** The application's migrations in order. Version n is the nth entry. */
  readonly external: readonly ExternalUpdate[];
  readonly features?: readonly Feature[];
  /** Runs first in the transaction of the features' and the application's migrations, and may reject it. */
  readonly precondition?: (session: SqlSession) => Promise<void>;
  /** The time to record with each applied migration. Default: now. */
  readonly now?: Date;
}

/** The versions of the migrations that {@link applyMigrations} has run. */
export interface AppliedMigrations {
  readonly internal: readonly number[];
  readonly external: readonly number[];
  /** Absent if no feature was migrated. */
  readonly features?: readonly { readonly name: string; readonly version: number }[];
}

/** Fails if `work` leaves orphaned rows. */
type Guard = (work: () => Promise<void>) => Promise<void>;

interface Migration {
  readonly label: string;
  /** The name of a TypeORM migration. */
  readonly name?: string;
  run(session: SqlSession): Promise<void>;
}

/**
 * Applies all missing migrations: the internal ones in one transaction, then the features' and the application's in
 * another. Foreign keys are not enforced meanwhile, so that tables can be rebuilt, but an
 * external migration fails if it leaves orphaned rows.
 *
 * @param session a connection without an open transaction
 * @returns the versions of the migrations that were applied
 * @throws SchemaUpdateError if a migration fails, or if the database is newer than this release. The whole transaction
 * is rolled back.
 */
export async function applyMigrations(
  session: SqlSession,
  target: SchemaTarget,
): Promise<AppliedMigrations> {
  const internal = INTERNAL_MIGRATIONS.map((update) => ({
    label: 'internal',
    run: () => update(session, target),
  }));
  const external = target.external.map((update) => describeMigration(update, 'external'));
  const now = target.now ?? currentDate();
  return withoutForeignKeys(session, async ({ guarded }) => ({
    internal: await session.transaction(() => applyMissing(session, 'internal', internal, now)),
    ...(await session.transaction(async () => {
      await target.precondition?.(session);
      const features = await applyFeatures(session, target.features ?? [], guarded);
      return {
        external: await applyMissing(session, 'external', external, now, guarded),
        ...(features.length > 0 && { features }),
      };
    })),
  }));
}

/** Whether any migration was applied. */
export function hasApplied({ internal, external, features = [] }: AppliedMigrations): boolean {
  return internal.length + external.length + features.length > 0;
}

/** Every start runs this while it holds the cluster's write lock, so an unchanged feature costs no statement. */
async function applyFeatures(
  session: SqlSession,
  features: readonly Feature[],
  guarded: Guard,
): Promise<NonNullable<AppliedMigrations['features']>> {
  if (features.length === 0) return [];
  const schemas = await new FeaturesTable(session).schemas();
  const applied = [];
  for (const feature of features) {
    const stored = schemas.find(({ name }) => name === feature.name);
    const isUnchanged =
      stored?.version === feature.migrations.length &&
      stored.restore === feature.restore &&
      isDeepStrictEqual(stored.excludeFromBackup, feature.excludeFromBackup);
    if (!isUnchanged) applied.push(...(await applyFeature(session, feature, stored, guarded)));
  }
  return applied;
}

/** Applies a feature's missing migrations, and records the tables that they create as the feature's. */
async function applyFeature(
  session: SqlSession,
  { name, migrations, restore, excludeFromBackup }: Feature,
  stored: StoredFeature | undefined,
  guarded: Guard,
): Promise<NonNullable<AppliedMigrations['features']>> {
  const { version: applied = 0, tables: owned = [] } = stored ?? {};
  const owner = `feature ${name}`;
  if (applied > migrations.length) {
    throw SchemaUpdateError.tooNew('external', applied, migrations.length, owner);
  }
  await new DatabaseEpoch(session).create();
  const before = await tableNames(session);
  const missing = migrations
    .map((update, index) => ({ version: index + 1, update: describeMigration(update, owner) }))
    .slice(applied);
  for (const { version, update } of missing) {
    try {
      await guarded(() => update.run(session));
    } catch (cause) {
      throw SchemaUpdateError.failed('external', version, update.label, cause);
    }
  }
  await new FeaturesTable(session).storeSchema({
    name,
    version: migrations.length,
    tables: (await tableNames(session)).filter((it) => owned.includes(it) || !before.includes(it)),
    restore,
    excludeFromBackup: [...excludeFromBackup],
  });
  return missing.map(({ version }) => ({ name, version }));
}

/** All tables and views, except for those that SQLite and TypeORM create on demand and share between their users. */
async function tableNames(session: SqlSession): Promise<string[]> {
  const rows = await session.query(
    `SELECT name FROM sqlite_master WHERE type IN ('table', 'view')
       AND name NOT LIKE 'sqlite~_%' ESCAPE '~' AND name <> ? ORDER BY name`,
    [session.queryRunner?.dataSource.metadataTableName ?? ''],
  );
  return rows.map((row) => String(row['name']));
}

async function applyMissing(
  session: SqlSession,
  kind: SchemaKind,
  updates: readonly Migration[],
  now: Date,
  guarded: Guard = (work) => work(),
): Promise<number[]> {
  const applied = (await readSchemaVersions(session))[kind];
  if (applied > updates.length) throw SchemaUpdateError.tooNew(kind, applied, updates.length);
  const names = updates.map(({ name = '' }) => name);
  const misplaced = kind === 'external' && (await findMisplacedMigration(session, names, applied));
  if (misplaced) {
    const { version, reason } = misplaced;
    throw SchemaUpdateError.failed(kind, version, kind, new Error(reason));
  }
  const missing = updates.slice(applied);
  for (const [index, update] of missing.entries()) {
    const version = applied + index + 1;
    try {
      await guarded(() => update.run(session));
    } catch (cause) {
      throw SchemaUpdateError.failed(kind, version, update.label, cause);
    }
    await recordSchemaVersion(session, kind, version, now);
  }
  // If no migration was missing, record the whole list: the database may predate the table of migration names.
  if (kind === 'external')
    await recordMigrationNames(session, names, missing.length === 0 ? 0 : applied);
  return missing.map((_update, index) => applied + index + 1);
}

function describeMigration(update: ExternalUpdate, owner: string): Migration {
  const label = update.name === '' ? owner : `${owner}, ${update.name}`;
  if (!isMigrationClass(update)) return { label, run: (session) => update(session) };
  const migration = new update();
  return {
    label,
    name: migration.name ?? update.name,
    async run({ queryRunner }) {
      if (queryRunner === undefined) {
        throw new TypeError('a TypeORM migration needs a session with a query runner');
      }
      await createMetadataTable(queryRunner);
      await migration.up(queryRunner);
    },
  };
}

function isMigrationClass(update: ExternalUpdate): update is new () => MigrationInterface {
  const prototype: unknown = update.prototype;
  return typeof prototype === 'object' && prototype !== null && 'up' in prototype;
}
