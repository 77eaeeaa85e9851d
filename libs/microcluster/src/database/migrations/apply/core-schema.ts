/** The framework's internal migrations, which build schema version 6 (protocol.md, "Tables"). */
import { MicroclusterError } from '../../../errors/microcluster-error.js';
import type { SchemaUpdate, SqlExecutor } from '../../../settings/schema-update.js';
import { createSchemas } from '../../tables/schema-versions.js';

/** The oldest version of an existing database that can be migrated. Only a Go cluster can have an older one. */
const BASE_VERSION = 5;

/**
 * The migrations in order. A migration's version is its index plus one. Only append to this list, because every
 * database records which versions it has. All of them run in one transaction, with foreign keys off.
 *
 * A new database starts with the tables of {@link BASE_VERSION}, so the versions up to that one are only recorded.
 */
export const INTERNAL_MIGRATIONS: readonly SchemaUpdate[] = [
  createBaseTables,
  ...Array.from({ length: BASE_VERSION - 1 }, () => () => Promise.resolve()),
  addTokenExpiry,
];

/** The internal schema version of this release. */
export const INTERNAL_VERSION: number = INTERNAL_MIGRATIONS.length;

/** @throws MicroclusterError if a database with this internal version is neither new nor recent enough */
export function requireMigratable(version: number): void {
  if (version === 0 || version >= BASE_VERSION) return;
  const reason =
    'The database is from a version of Go Microcluster that is too old for a take-over. ' +
    "Upgrade the Go application on all members until the framework's schema version is 6";
  throw new MicroclusterError('FAILED', { reason });
}

/** The names are quoted, so that a dump looks like that of a Go member, which has renamed these tables. */
async function createBaseTables(executor: SqlExecutor): Promise<void> {
  await executor.execute(
    `CREATE TABLE "core_token_records" (
  id     INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL,
  name   TEXT    NOT NULL,
  secret TEXT    NOT NULL,
  UNIQUE (name),
  UNIQUE (secret)
)`,
  );
  await createSchemas(executor);
  await executor.execute(
    `CREATE TABLE "core_cluster_members" (
  id              INTEGER  PRIMARY KEY AUTOINCREMENT NOT NULL,
  name            TEXT     NOT NULL,
  address         TEXT     NOT NULL,
  certificate     TEXT     NOT NULL,
  schema_internal INTEGER  NOT NULL,
  schema_external INTEGER  NOT NULL,
  heartbeat       DATETIME NOT NULL,
  role            TEXT     NOT NULL, api_extensions TEXT NOT NULL DEFAULT '[]',
  UNIQUE (name),
  UNIQUE (certificate)
)`,
  );
}

async function addTokenExpiry(executor: SqlExecutor): Promise<void> {
  await executor.execute('ALTER TABLE core_token_records ADD COLUMN expiry_date DATETIME');
}
