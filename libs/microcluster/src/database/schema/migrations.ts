/**
 * Migrates a database to this release's schema: first the framework's migrations, then the application's (protocol.md,
 * "Schema versions").
 */
import { createMetadataTable } from '@microcluster/dqlite/internal';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { MigrationInterface } from 'typeorm';
import type { ExternalUpdate } from '../../settings/schema-update.js';
import { withoutForeignKeys } from '../sql/foreign-keys.js';
import type { SqlSession } from '../sql/sql-session.js';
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
  /** The time to record with each applied migration. Default: now. */
  readonly now?: Date;
}

/** The versions of the migrations that {@link applyMigrations} has run. */
export interface AppliedMigrations {
  readonly internal: readonly number[];
  readonly external: readonly number[];
}

interface Migration {
  readonly label: string;
  /** The name of a TypeORM migration. */
  readonly name?: string;
  run(session: SqlSession): Promise<void>;
}

/**
 * Applies all missing migrations: the internal ones in one transaction, then the external ones in another. Each is
 * recorded in the table `schemas`. Foreign keys are not enforced meanwhile, so that tables can be rebuilt, but an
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
  const external = target.external.map(describeExternal);
  const now = target.now ?? currentDate();
  return withoutForeignKeys(session, async ({ guarded }) => ({
    internal: await applyMissing(session, 'internal', internal, now),
    external: await applyMissing(session, 'external', external, now, guarded),
  }));
}

async function applyMissing(
  session: SqlSession,
  kind: SchemaKind,
  updates: readonly Migration[],
  now: Date,
  guarded: (work: () => Promise<void>) => Promise<void> = (work) => work(),
): Promise<number[]> {
  return session.transaction(async () => {
    const applied = (await readSchemaVersions(session))[kind];
    if (applied > updates.length) throw SchemaUpdateError.tooNew(kind, applied, updates.length);
    const names = updates.map(({ name = '' }) => name);
    const misplaced =
      kind === 'external' && (await findMisplacedMigration(session, names, applied));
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
  });
}

function describeExternal(update: ExternalUpdate): Migration {
  const label = update.name === '' ? 'external' : `external, ${update.name}`;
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
