/**
 * The table `schemas`, which records the applied migrations, in its current and its oldest format (protocol.md,
 * "Tables").
 */
import { z } from 'zod';
import type { SqlExecutor } from '../../settings/schema-update.js';

/** Whether a migration is the framework's (`internal`) or the application's (`external`). */
export type SchemaKind = 'internal' | 'external';

/** The number of applied migrations of each kind. */
export type SchemaVersions = Readonly<Record<SchemaKind, number>>;

/** For example `2 application migrations and 6 framework migrations`. */
export function describeSchema({ internal, external }: SchemaVersions): string {
  return `${external} application migration${external === 1 ? '' : 's'} and ${internal} framework migrations`;
}

const TYPE_OF_KIND: SchemaVersionsByKind = { internal: 0, external: 1 };
type SchemaVersionsByKind = Readonly<Record<SchemaKind, 0 | 1>>;

const columnRow = z.object({ name: z.string() });
const versionRow = z.object({ version: z.coerce.number(), type: z.coerce.number() });

/**
 * The format of the table `schemas`: missing, with one version for both kinds (before migration 2), or with split
 * versions.
 */
export type SchemasForm = 'absent' | 'joint' | 'split';

/** Detects the format of the table `schemas`. */
export async function readSchemasForm(executor: SqlExecutor): Promise<SchemasForm> {
  const rows = await executor.query(`SELECT name FROM pragma_table_info('schemas')`);
  const names = rows.map((row) => columnRow.parse(row).name);
  if (names.length === 0) return 'absent';
  return names.includes('type') ? 'split' : 'joint';
}

/** Reads the highest applied version of each kind, or 0 if there is none. */
export async function readSchemaVersions(executor: SqlExecutor): Promise<SchemaVersions> {
  const form = await readSchemasForm(executor);
  if (form === 'absent') return { internal: 0, external: 0 };
  if (form === 'joint') {
    const rows = await executor.query('SELECT max(version) AS version, 0 AS type FROM schemas');
    const joint = highest(rows, 0);
    return { internal: Math.min(joint, 1), external: Math.max(joint - 1, 0) };
  }
  const rows = await executor.query(
    'SELECT max(version) AS version, type FROM schemas GROUP BY type',
  );
  return { internal: highest(rows, 0), external: highest(rows, 1) };
}

/** Creates the table in its current format. @param name `schemas_new` for a table that will replace the existing one */
export async function createSchemas(
  executor: SqlExecutor,
  name: 'schemas' | 'schemas_new',
): Promise<void> {
  await executor.execute(
    `CREATE TABLE ${name} (
  id         INTEGER  PRIMARY KEY AUTOINCREMENT NOT NULL,
  version    INTEGER  NOT NULL,
  type       INTEGER  NOT NULL,
  updated_at DATETIME NOT NULL,
  UNIQUE (version, type)
)`,
  );
}

/** Records that migration `version` was applied at `now`. */
export async function recordSchemaVersion(
  executor: SqlExecutor,
  kind: SchemaKind,
  version: number,
  now: Date,
): Promise<void> {
  await executor.execute('INSERT INTO schemas (version, type, updated_at) VALUES (?, ?, ?)', [
    version,
    TYPE_OF_KIND[kind],
    Math.floor(now.getTime() / 1000),
  ]);
}

function highest(rows: readonly unknown[], type: number): number {
  return rows
    .map((row) => versionRow.parse(row))
    .filter((row) => row.type === type)
    .reduce((most, row) => Math.max(most, row.version), 0);
}
