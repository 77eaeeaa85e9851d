/**
 * Migrates a database to this release's schema: the framework's migrations, then the features', then the application's
 * (protocol.md, "Schema versions").
 */
import { isDeepStrictEqual } from 'node:util';
import { createMetadataTable } from '@microcluster/dqlite/internal';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { Type } from '@nestjs/common';
import { isDatabaseFullError } from '../../../errors/database-full.js';
import type { Feature } from '../../../settings/features.js';
import { declarationOf } from '../../../settings/migration-declarations.js';
import { isMigrationClass, migrationName } from '../../../settings/migration-identity.js';
import { kindOf } from '../../../settings/migration-marks.js';
import type { ExternalUpdate, SqlExecutor } from '../../../settings/schema-update.js';
import { breakingChanges } from '../expand-check/breaking-changes.js';
import { describeFalseClaim } from '../expand-check/constraint-changes.js';
import { readSchemaSnapshot, type SchemaSnapshot } from '../expand-check/schema-snapshot.js';
import {
  guardedIfRowsChange,
  withoutForeignKeys,
  type UnenforcedScope,
} from '../../sql/foreign-keys.js';
import type { SqlSession } from '../../sql/sql-session.js';
import {
  APPLICATION,
  CompatibilityTable,
  oldestCompatible,
} from '../../tables/compatibility-table.js';
import { DatabaseEpoch } from '../../tables/database-epoch.js';
import { FeaturesTable, type StoredFeature } from '../../tables/features-table.js';
import { readSchemaVersions, recordSchemaVersion } from '../../tables/schema-versions.js';
import { INTERNAL_MIGRATIONS, requireMigratable } from './core-schema.js';
import { MigrationHooks } from './migration-hooks.js';
import { withoutSchemaGuard } from './schema-guard.js';
import type { OwnerVersions } from './schema-state.js';
import { SchemaUpdateError } from './schema-update-error.js';
import {
  candidatesOf,
  findMisplaced,
  migrationHistory,
  recordHistory,
  updatedHistory,
  type MigrationHistory,
} from './migration-order.js';

const ORDER_ADVICE =
  'Append new migrations to the list, and do not reorder released ones. A fix for an earlier version needs the same ' +
  'position on every branch, so put it before the unreleased migrations. If both orders are already released, first ' +
  "install a release that keeps this database's order and appends the migrations that it lacks";

export interface MigrationOptions {
  /**
   * Returns the versions at which to stop. An owner without a version is not migrated. It runs first in the
   * transaction of the features' and the application's migrations, and may reject it. Default: apply all migrations.
   */
  readonly upTo?: (session: SqlSession) => OwnerVersions | Promise<OwnerVersions>;
  /** Whether an `expand` migration that breaks the previous release fails. By default, it is applied as unmarked. */
  readonly enforceClaims?: boolean;
  /** Calls `apply` to run a migration of a feature or the application. After a rollback, it can get the same one again. */
  readonly observe?: (pending: PendingMigration, apply: () => Promise<void>) => Promise<void>;
}

/** The schema that {@link applyMigrations} migrates to. */
export interface SchemaTarget extends MigrationOptions {
  /** The application's migrations in order. Version n is the nth entry. */
  readonly external: readonly ExternalUpdate[];
  readonly features?: readonly Feature[];
  /** The application's providers and controllers, for the features' `checkSchema`. */
  readonly classes?: readonly Type[];
  /** The time to record with each applied migration. Default: now. */
  readonly now?: Date;
}

/** The versions of the migrations that {@link applyMigrations} has run. */
export interface AppliedMigrations {
  readonly internal: readonly number[];
  readonly external: readonly number[];
  /** Absent if no feature was migrated. */
  readonly features?: readonly { readonly name: string; readonly version: number }[];
  /** Describes each `expand` migration that was applied as unmarked. Absent if there is none. */
  readonly falseClaims?: readonly string[];
}

/** The transaction of the features' and the application's migrations. */
interface Run extends UnenforcedScope {
  readonly session: SqlSession;
  readonly upTo: OwnerVersions | undefined;
  readonly enforceClaims: boolean;
  readonly observe: NonNullable<MigrationOptions['observe']>;
  readonly falseClaims: string[];
  readonly hooks: MigrationHooks;
  /** The schema after the last `expand` migration. */
  schema?: SchemaSnapshot;
}

/**
 * Applies all missing migrations: the internal ones in one transaction, then the features' and the application's in
 * another. Foreign keys are not enforced meanwhile, so that tables can be rebuilt, but an
 * external migration fails if it leaves orphaned rows.
 *
 * @param session a connection without an open transaction
 * @returns the versions of the migrations that were applied
 * @throws SchemaUpdateError if a migration fails, or if the database is too new for this release. The whole transaction
 * is rolled back.
 */
export async function applyMigrations(
  session: SqlSession,
  target: SchemaTarget,
): Promise<AppliedMigrations> {
  const { features: declared = [], enforceClaims = false, now = currentDate() } = target;
  const { observe = (_, apply) => apply() } = target;
  return withoutForeignKeys(session, async ({ guarded }) => ({
    internal: await session.transaction(() => applyInternal(session, now)),
    ...(await session.transaction(async () => {
      const upTo = await target.upTo?.(session);
      const hooks = new MigrationHooks(session, declared);
      const run: Run = { session, guarded, upTo, enforceClaims, observe, falseClaims: [], hooks };
      const features = await applyFeatures(run, declared);
      const external = await applyApplication(run, target.external, now);
      await hooks.end();
      return {
        external,
        ...(features.length > 0 && { features }),
        ...(run.falseClaims.length > 0 && { falseClaims: run.falseClaims }),
      };
    })),
  })).catch((error: unknown) => {
    // The leader judges the migrations together, when they commit.
    if (error instanceof SchemaUpdateError || !isDatabaseFullError(error)) throw error;
    throw SchemaUpdateError.failed(
      'external',
      target.external.length,
      'with all pending migrations',
      error,
    );
  });
}

/** Whether {@link applyMigrations} would neither change nor reject the database. This only reads. */
export async function isMigrated(
  executor: SqlExecutor,
  { external, features = [] }: Pick<SchemaTarget, 'external' | 'features'>,
): Promise<boolean> {
  const versions = await readSchemaVersions(executor);
  const schemas = features.length > 0 ? await new FeaturesTable(executor).schemas() : [];
  return (
    versions.internal === INTERNAL_MIGRATIONS.length &&
    versions.external === external.length &&
    features.every((feature) => isStored(feature, schemas)) &&
    isRecorded(await migrationHistory(executor), external)
  );
}

function isRecorded(history: MigrationHistory, migrations: readonly ExternalUpdate[]): boolean {
  return updatedHistory(history, migrations).every((it, index) => it === history[index]);
}

/** @throws SchemaUpdateError if the records of the applied migrations show that one would run twice or never */
export function rejectMisplaced(
  owner: string,
  applied: MigrationHistory,
  migrations: readonly ExternalUpdate[],
): void {
  const list = candidatesOf(migrations);
  const { index, movedTo } = findMisplaced(applied, list) ?? {};
  if (index === undefined) return;
  const [recorded, own] = [applied, list].map((it) => it[index]?.name || 'an unnamed function');
  const advice =
    movedTo === undefined
      ? `If both are the same migration, keep its name with namedMigration('${recorded}', migration). Also check that this is not the state directory of another application`
      : `The applied migration is now migration ${movedTo + 1}. If that one only has the same name or code, rename or rewrite it`;
  const reason = `the database has ${recorded} as migration ${index + 1}, but this release has ${own}. ${ORDER_ADVICE}. ${advice}`;
  throw SchemaUpdateError.failed('external', index + 1, ownerLabel(owner), new Error(reason));
}

/** Whether any migration was applied. */
export function hasApplied({ internal, external, features = [] }: AppliedMigrations): boolean {
  return internal.length + external.length + features.length > 0;
}

async function applyInternal(session: SqlSession, now: Date): Promise<number[]> {
  const { internal: applied } = await readSchemaVersions(session);
  const known = INTERNAL_MIGRATIONS.length;
  if (applied > known) throw SchemaUpdateError.tooNew('internal', applied, known);
  requireMigratable(applied);
  const versions = [];
  for (const [index, migration] of INTERNAL_MIGRATIONS.slice(applied).entries()) {
    const version = applied + index + 1;
    try {
      await migration(session);
    } catch (cause) {
      throw SchemaUpdateError.failed('internal', version, 'internal', cause);
    }
    await recordSchemaVersion(session, 'internal', version, now);
    versions.push(version);
  }
  return versions;
}

/** This holds the cluster's write lock, so an unchanged feature costs no statement. */
async function applyFeatures(
  run: Run,
  features: readonly Feature[],
): Promise<NonNullable<AppliedMigrations['features']>> {
  if (features.length === 0) return [];
  const schemas = await new FeaturesTable(run.session).schemas();
  const applied = [];
  for (const feature of features) {
    const stored = schemas.find(({ name }) => name === feature.name);
    rejectMisplaced(feature.name, stored?.history ?? [], feature.migrations);
    if (isStored(feature, schemas)) continue;
    applied.push(...(await applyFeature(run, feature, stored)));
  }
  return applied;
}

function isStored(feature: Feature, schemas: readonly StoredFeature[]): boolean {
  const stored = schemas.find(({ name }) => name === feature.name);
  return (
    stored?.version === feature.migrations.length &&
    stored.restore === feature.restore &&
    isDeepStrictEqual(stored.excludeFromBackup, feature.excludeFromBackup) &&
    isRecorded(stored.history ?? [], feature.migrations)
  );
}

/** Applies a feature's missing migrations, and records the tables that they create as the feature's. */
async function applyFeature(
  run: Run,
  { name, migrations, restore, excludeFromBackup }: Feature,
  stored: StoredFeature | undefined,
): Promise<NonNullable<AppliedMigrations['features']>> {
  const { version: applied = 0, tables: owned = [], history = [] } = stored ?? {};
  const { session } = run;
  const missing = await missingMigrations(run, name, migrations, applied);
  // Keep the policy of the newer release, which knows all of the feature's tables.
  if (applied > migrations.length) return [];
  await new DatabaseEpoch(session).create();
  const before = await tableNames(session);
  for (const pending of missing) await applyOne(run, pending);
  await new FeaturesTable(session).storeSchema({
    name,
    version: applied + missing.length,
    tables: (await tableNames(session)).filter((it) => owned.includes(it) || !before.includes(it)),
    restore,
    excludeFromBackup: [...excludeFromBackup],
    history: updatedHistory(history, migrations, applied + missing.length),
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

async function applyApplication(
  run: Run,
  migrations: readonly ExternalUpdate[],
  now: Date,
): Promise<number[]> {
  const { session } = run;
  const { external: applied } = await readSchemaVersions(session);
  const missing = await missingMigrations(run, APPLICATION, migrations, applied);
  const history = (await migrationHistory(session)).slice(0, applied);
  rejectMisplaced(APPLICATION, history, migrations);
  for (const pending of missing) {
    await applyOne(run, pending);
    const record = () => recordSchemaVersion(session, 'external', pending.version, now);
    await (kindOf(pending.migration) === 'expand' ? withoutSchemaGuard(session, record) : record());
  }
  await recordHistory(
    session,
    updatedHistory(history, migrations, applied + missing.length),
    history,
  );
  return missing.map(({ version }) => version);
}

export interface PendingMigration {
  readonly owner: string;
  readonly version: number;
  readonly migration: ExternalUpdate;
}

/** @throws SchemaUpdateError if the database has a migration that this release neither has nor works with */
async function missingMigrations(
  { session, upTo }: Run,
  owner: string,
  migrations: readonly ExternalUpdate[],
  applied: number,
): Promise<PendingMigration[]> {
  if (applied > migrations.length) {
    const expansions = await new CompatibilityTable(session).list();
    if (oldestCompatible(expansions, owner, applied) > migrations.length) {
      throw SchemaUpdateError.tooNew('external', applied, migrations.length, ownerLabel(owner));
    }
  }
  return migrations
    .map((migration, index) => ({ owner, version: index + 1, migration }))
    .slice(applied, upTo === undefined ? undefined : (upTo.get(owner) ?? 0));
}

async function applyOne(run: Run, pending: PendingMigration): Promise<void> {
  const { session, observe } = run;
  const { owner, version, migration } = pending;
  const label = [ownerLabel(owner), migration.name].filter((part) => part !== '').join(', ');
  const apply = (): Promise<void> => observe(pending, () => execute(migration, session));
  await run.hooks.begin();
  try {
    if (kindOf(migration) !== 'expand') return await run.guarded(apply);
    const accepted = declarationOf(migration, 'acceptedConstraints');
    const before = await readSchemaSnapshot(session, run.schema);
    let falseClaim: string | undefined;
    const work = async (): Promise<void> => {
      await apply();
      run.schema = await readSchemaSnapshot(session, before);
      const changes = breakingChanges(before, run.schema, accepted);
      if (changes.length === 0) return;
      falseClaim = `it is marked with expand(), but can break the previous release: ${describeFalseClaim(changes)}`;
      if (run.enforceClaims) throw new Error(falseClaim);
    };
    // An accepted foreign key can orphan rows without changing any.
    const addsNoKeyToValues = run.enforceClaims && accepted.length === 0;
    await (addsNoKeyToValues ? guardedIfRowsChange(session, work) : run.guarded(work));
    if (falseClaim === undefined) {
      await new CompatibilityTable(session).add({ owner, version, name: migrationName(migration) });
    } else {
      run.falseClaims.push(`Migration ${version} (${label}): ${falseClaim}`);
    }
  } catch (cause) {
    throw SchemaUpdateError.failed('external', version, label, cause);
  }
}

/** How a {@link SchemaUpdateError} refers to the owner of a migration. */
export function ownerLabel(owner: string): string {
  return owner === APPLICATION ? 'external' : `feature ${owner}`;
}

async function execute(migration: ExternalUpdate, session: SqlSession): Promise<void> {
  if (!isMigrationClass(migration)) return migration(session);
  const { queryRunner } = session;
  if (queryRunner === undefined) {
    throw new TypeError('a TypeORM migration needs a session with a query runner');
  }
  await createMetadataTable(queryRunner);
  await new migration().up(queryRunner);
}
