/**
 * Records the name of the migration at each version. Versions are only positions in a list. Without the names, a
 * reordered list or another application's list would be accepted, and a migration would run twice or never.
 */
import { z } from 'zod';
import type { SqlExecutor } from '../../../settings/schema-update.js';
import { hasTable } from '../../sql/has-table.js';

/** Go members do not use this table. It is created with its first row, so it may be missing. */
const TABLE = 'core_schema_updates';
const rowSchema = z.object({ version: z.coerce.number(), name: z.string() });

/** A TypeORM migration's name ends with a timestamp, which survives renaming. A migration function has none. */
export function timestampOf(name: string | undefined): string | undefined {
  return /\d{13}$/.exec(name ?? '')?.[0];
}

/** The names of the applied migration classes by their versions, in order. Migration functions are not recorded. */
export type MigrationHistory = ReadonlyMap<number, string>;

export async function migrationHistory(
  executor: Pick<SqlExecutor, 'query'>,
): Promise<MigrationHistory> {
  if (!(await hasTable(executor, TABLE))) return new Map();
  const rows = await executor.query(`SELECT version, name FROM ${TABLE} ORDER BY version`);
  return new Map(
    rows.map((row) => rowSchema.parse(row)).map(({ version, name }) => [version, name]),
  );
}

/** Whether two names belong to different migrations. A name without a timestamp matches any other. */
export function areDifferentMigrations(
  one: string | undefined,
  other: string | undefined,
): boolean {
  const [stamp, otherStamp] = [timestampOf(one), timestampOf(other)];
  return stamp !== undefined && otherStamp !== undefined && stamp !== otherStamp;
}

/**
 * Finds the first applied migration that differs from this release's migration of the same version.
 *
 * @param names the names of this release's migrations, in order
 * @param have how many migrations the database has
 */
export async function findMisplacedMigration(
  executor: SqlExecutor,
  names: readonly string[],
  applied: number,
): Promise<{ readonly version: number; readonly reason: string } | undefined> {
  const found = [...(await migrationHistory(executor))].find(
    ([version, name]) => version <= applied && areDifferentMigrations(name, names[version - 1]),
  );
  if (found === undefined) return undefined;
  const [version, name] = found;
  const reason =
    `the database has ${name} as migration ${version}, but this release has ${names[version - 1]}. Append new ` +
    'migrations to the list, and do not reorder existing ones. Also check that this is not the state directory ' +
    'of another application';
  return { version, reason };
}

/** Whether {@link recordMigrationNames} has nothing to record. @param names those of all migrations, in order */
export async function hasMigrationNames(
  executor: SqlExecutor,
  names: readonly string[],
): Promise<boolean> {
  const history = await migrationHistory(executor);
  return names.every(
    (name, index) => timestampOf(name) === undefined || history.get(index + 1) === name,
  );
}

/**
 * Records the name of each migration.
 *
 * @param names the names of all migrations, in order
 * @param from how many of them are already recorded
 */
export async function recordMigrationNames(
  executor: SqlExecutor,
  names: readonly string[],
  from: number,
): Promise<void> {
  const notes = names
    .map((name, index) => ({ name, version: index + 1 }))
    .filter(({ name, version }) => version > from && timestampOf(name) !== undefined);
  if (notes.length === 0) return;
  await executor.execute(
    `CREATE TABLE IF NOT EXISTS ${TABLE} (version INTEGER PRIMARY KEY NOT NULL, name TEXT NOT NULL)`,
  );
  // Replace a row if a restored backup lacked that migration. If all rows are up to date, this writes nothing.
  await executor.execute(
    `INSERT OR REPLACE INTO ${TABLE} (version, name)
       SELECT json_extract(value, '$.version') AS v, json_extract(value, '$.name') AS n FROM json_each(?)
       WHERE (v, n) NOT IN (SELECT version, name FROM ${TABLE})`,
    [JSON.stringify(notes)],
  );
}
