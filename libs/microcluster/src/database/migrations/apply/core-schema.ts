/** The framework's internal migrations, which build schema version 6 (protocol.md, "Tables"). */
import { encodeExtensionsCell } from '../../../protocol/extensions-cell.js';
import type { SqlExecutor } from '../../../settings/schema-update.js';
import { createSchemas } from '../../tables/schema-versions.js';

/** The inputs of an internal migration, other than the database. */
export interface InternalMigrationContext {
  /** The running daemon's API extensions, internal ones first. */
  readonly extensions: readonly string[];
}

/** An internal migration. All of them run in one transaction. */
export type InternalMigration = (
  executor: SqlExecutor,
  context: InternalMigrationContext,
) => Promise<void>;

/**
 * The migrations in order. A migration's version is its index plus one. Only append to this list, because every
 * database records which versions it has. Each migration runs with foreign keys off, and must leave
 * `legacy_alter_table` off.
 */
export const INTERNAL_MIGRATIONS: readonly InternalMigration[] = [
  createFirstTables,
  splitSchemaVersions,
  addExtensionsColumn,
  storeLocalExtensions,
  renameToCorePrefix,
  addTokenExpiry,
];

/** The internal schema version of this release. */
export const INTERNAL_VERSION: number = INTERNAL_MIGRATIONS.length;

async function createFirstTables(
  executor: SqlExecutor,
  context: InternalMigrationContext,
): Promise<void> {
  await executor.execute(
    `CREATE TABLE schemas (
  id         INTEGER  PRIMARY KEY AUTOINCREMENT NOT NULL,
  version    INTEGER  NOT NULL,
  updated_at DATETIME NOT NULL,
  UNIQUE (version)
)`,
  );
  await executor.execute(
    `CREATE TABLE internal_token_records (
  id     INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL,
  name   TEXT    NOT NULL,
  secret TEXT    NOT NULL,
  UNIQUE (name),
  UNIQUE (secret)
)`,
  );
  await executor.execute(
    `CREATE TABLE internal_cluster_members (
  id          INTEGER  PRIMARY KEY AUTOINCREMENT NOT NULL,
  name        TEXT     NOT NULL,
  address     TEXT     NOT NULL,
  certificate TEXT     NOT NULL,
  schema      INTEGER  NOT NULL,
  heartbeat   DATETIME NOT NULL,
  role        TEXT     NOT NULL,
  UNIQUE (name),
  UNIQUE (certificate)
)`,
  );
  // A new database needs the `type` column before the first version row is written.
  await splitSchemaVersions(executor, context);
}

async function splitSchemaVersions(
  executor: SqlExecutor,
  _context: InternalMigrationContext,
): Promise<void> {
  if (await hasColumn(executor, 'schemas', 'type')) return;
  await createSchemas(executor, 'schemas_new');
  await executor.execute(
    `INSERT INTO schemas_new (id, version, type, updated_at)
       SELECT id, CASE version WHEN 1 THEN 1 ELSE version - 1 END, version > 1, updated_at FROM schemas ORDER BY id`,
  );
  await createSplitMembers(executor, 'internal_cluster_members_split');
  await swapTable(executor, 'schemas_new', 'schemas');
  await swapTable(executor, 'internal_cluster_members_split', 'internal_cluster_members');
}

/** Creates the member table with two schema versions, and fills it from the original table, which has one. */
async function createSplitMembers(executor: SqlExecutor, table: string): Promise<void> {
  await executor.execute(
    `CREATE TABLE ${table} (
  id              INTEGER  PRIMARY KEY AUTOINCREMENT NOT NULL,
  name            TEXT     NOT NULL,
  address         TEXT     NOT NULL,
  certificate     TEXT     NOT NULL,
  schema_internal INTEGER  NOT NULL,
  schema_external INTEGER  NOT NULL,
  heartbeat       DATETIME NOT NULL,
  role            TEXT     NOT NULL,
  UNIQUE (name),
  UNIQUE (certificate)
)`,
  );
  await executor.execute(
    `INSERT INTO ${table} (id, name, address, certificate, schema_internal, schema_external, heartbeat, role)
       SELECT id, name, address, certificate, 1, schema - 1, heartbeat, role
         FROM internal_cluster_members ORDER BY id`,
  );
}

/** Replaces table `to` with table `from`. Keeps the AUTOINCREMENT counter, and does not rewrite references to `to`. */
async function swapTable(executor: SqlExecutor, from: string, to: string): Promise<void> {
  const [counter] = await executor.query('SELECT seq FROM sqlite_sequence WHERE name = ?', [to]);
  await executor.execute(`DROP TABLE ${to}`);
  await executor.execute('PRAGMA legacy_alter_table = ON');
  await executor.execute(`ALTER TABLE ${from} RENAME TO ${to}`);
  await executor.execute('PRAGMA legacy_alter_table = OFF');
  if (counter === undefined) return;
  await executor.execute('DELETE FROM sqlite_sequence WHERE name = ?', [to]);
  await executor.execute('INSERT INTO sqlite_sequence (name, seq) VALUES (?, ?)', [
    to,
    Number(counter['seq']),
  ]);
}

async function addExtensionsColumn(executor: SqlExecutor): Promise<void> {
  await executor.execute(
    `ALTER TABLE internal_cluster_members ADD COLUMN api_extensions TEXT NOT NULL DEFAULT '[]'`,
  );
}

/** Gives every member the extensions of the daemon that migrates first, so that the cluster waits only once. */
async function storeLocalExtensions(
  executor: SqlExecutor,
  context: InternalMigrationContext,
): Promise<void> {
  await executor.execute('UPDATE internal_cluster_members SET api_extensions = ?', [
    encodeExtensionsCell(context.extensions),
  ]);
}

/** The application's foreign keys, triggers and views follow the new names. */
async function renameToCorePrefix(executor: SqlExecutor): Promise<void> {
  await executor.execute('ALTER TABLE internal_cluster_members RENAME TO core_cluster_members');
  await executor.execute('ALTER TABLE internal_token_records RENAME TO core_token_records');
}

async function addTokenExpiry(executor: SqlExecutor): Promise<void> {
  await executor.execute('ALTER TABLE core_token_records ADD COLUMN expiry_date DATETIME');
}

async function hasColumn(executor: SqlExecutor, table: string, column: string): Promise<boolean> {
  const rows = await executor.query('SELECT name FROM pragma_table_info(?)', [table]);
  return rows.some((row) => row['name'] === column);
}
