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

const TYPE_OF_KIND = { internal: 0, external: 1 };

const versionRow = z.object({ version: z.coerce.number(), type: z.coerce.number() });

/** Reads the highest applied version of each kind, or 0 if there is none. */
export async function readSchemaVersions(executor: SqlExecutor): Promise<SchemaVersions> {
  const columns = await executor.query(`SELECT name FROM pragma_table_info('schemas')`);
  if (columns.length === 0) return { internal: 0, external: 0 };
  // Before its migration 2, Go Microcluster has one version for both kinds.
  if (!columns.some(({ name }) => name === 'type')) {
    const rows = await executor.query('SELECT max(version) AS version, 0 AS type FROM schemas');
    const joint = highest(rows, 0);
    return { internal: Math.min(joint, 1), external: Math.max(joint - 1, 0) };
  }
  const rows = await executor.query(
    'SELECT max(version) AS version, type FROM schemas GROUP BY type',
  );
  return { internal: highest(rows, 0), external: highest(rows, 1) };
}

/** Creates the table unless it exists. */
export async function createSchemas(executor: SqlExecutor): Promise<void> {
  await executor.execute(
    `CREATE TABLE IF NOT EXISTS "schemas" (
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
