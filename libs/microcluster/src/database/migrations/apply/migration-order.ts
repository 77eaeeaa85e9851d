/**
 * Records which migration was applied at each version. Versions are only positions in a list. Without the records, a
 * reordered list or another application's list would be accepted, and a migration would run twice or never.
 */
import { z } from 'zod';
import {
  identityOf,
  identitySchema,
  timestampOf,
  type MigrationIdentity,
} from '../../../settings/migration-identity.js';
import type { ExternalUpdate, SqlExecutor } from '../../../settings/schema-update.js';
import { hasTable } from '../../sql/has-table.js';
import { APPLICATION } from '../../tables/compatibility-table.js';
import { FeaturesTable } from '../../tables/features-table.js';

/**
 * The application's records. A feature's are in its row of `core_feature_schemas`. Go members do not use this table. It
 * is created with its first row, so it may be missing. Releases up to 0.5 record only classes, and no `identity`.
 */
const TABLE = 'core_schema_updates';
const rowSchema = z.object({
  version: z.coerce.number(),
  name: z.string(),
  identity: z.string().nullish(),
});

/** Names that many migrations have, or that a minifier assigns. Bundlers append a suffix such as `$1`. */
const GENERIC_NAME = /^(?:.{0,2}|default|migrate|migration)(?:\$\d+)?$/;

/** Migrations in order. The entry of a migration without a record is `undefined`. */
export type MigrationHistory = readonly (MigrationIdentity | undefined)[];

/** The records of the application and of each feature, by owner. */
export async function migrationHistories(
  executor: SqlExecutor,
): Promise<Map<string, MigrationHistory>> {
  const features = await new FeaturesTable(executor).schemas();
  const histories = features.map(({ name, history = [] }) => [name, history] as const);
  return new Map([[APPLICATION, await migrationHistory(executor)], ...histories]);
}

export async function migrationHistory(
  executor: Pick<SqlExecutor, 'query'>,
): Promise<MigrationHistory> {
  if (!(await hasTable(executor, TABLE))) return [];
  const history: MigrationIdentity[] = [];
  for (const row of await executor.query(`SELECT * FROM ${TABLE}`)) {
    const { version, name, identity } = rowSchema.parse(row);
    history[version - 1] = identity
      ? identitySchema.parse(JSON.parse(identity))
      : { name, id: timestampOf(name) };
  }
  return [...history];
}

/** A migration without an id may be any other, because a release may rename, rewrite or replace it. */
function haveDifferentIds(one?: MigrationIdentity, other?: MigrationIdentity): boolean {
  return one?.id !== undefined && other?.id !== undefined && one.id !== other.id;
}

/** Whether a name ends with a number, like `update2`, or differs from another only in its digits, like `v2Update`. */
function isNumbered(name: string, list: MigrationHistory): boolean {
  const pattern = (text: string): string => text.replace(/\d+/g, '0');
  return (
    /\d$/.test(name) ||
    list.some((it) => it && it.name !== name && pattern(it.name) === pattern(name))
  );
}

/** The index in `list` of the applied migration at `index`, or `undefined` if nothing identifies it. */
export function locate(
  applied: MigrationHistory,
  index: number,
  list: MigrationHistory,
): number | undefined {
  const record = applied[index];
  const own = list[index];
  // The source text outranks a function's name if that has changed, or may only state a position.
  const trustsName =
    own?.id !== undefined || (own?.name === record?.name && !isNumbered(own?.name ?? '', list));
  const keys = trustsName ? (['name', 'checksum'] as const) : (['checksum', 'name'] as const);
  for (const key of ['id', ...keys] as const) {
    const value = record?.[key];
    if (value === undefined || (key === 'name' && GENERIC_NAME.test(value))) continue;
    // A value that several migrations share identifies none of them, as with the closures of one factory.
    if (applied.filter((it) => it?.[key] === value).length > 1) continue;
    const found = list.flatMap((it, at) =>
      it?.[key] === value && !haveDifferentIds(it, record) ? [at] : [],
    );
    if (found.length === 1 || (found.length > 1 && !found.includes(index))) return found[0];
  }
  return undefined;
}

/**
 * Finds the first applied migration that `list` has moved, or has replaced with one of another id. Migrations that have
 * only exchanged their positions are accepted, because each has run once. That lets the lists of two branches converge.
 */
export function findMisplaced(
  applied: MigrationHistory,
  list: MigrationHistory,
): { readonly index: number; readonly movedTo: number | undefined } | undefined {
  const misplaced = applied.slice(0, list.length).flatMap((record, index) => {
    const movedTo = locate(applied, index, list);
    const isInPlace = (movedTo ?? index) === index && !haveDifferentIds(record, list[index]);
    return isInPlace ? [] : [{ index, movedTo }];
  });
  const isExchange = misplaced.every(({ index }) => misplaced.some((it) => it.movedTo === index));
  return isExchange ? undefined : misplaced[0];
}

/**
 * The records for the first `count` of `migrations`. A missing record is filled in from the list. An existing one keeps
 * describing what has run, unless the migration has gained an id, or has a new name with the same id.
 *
 * @param applied the records before the pending migrations ran
 */
export function updatedHistory(
  applied: MigrationHistory,
  migrations: readonly ExternalUpdate[],
  count: number = migrations.length,
): MigrationIdentity[] {
  const list = migrations.map(identityOf);
  return list.slice(0, count).map((own, index) => {
    const record = applied[index];
    if (record === undefined) return own;
    const isRenamed = own.id !== undefined && (own.id !== record.id || own.name !== record.name);
    return isRenamed && (locate(applied, index, list) ?? index) === index ? own : record;
  });
}

/** Stores the entries of `history` that are not in `stored`. */
export async function recordHistory(
  executor: SqlExecutor,
  history: readonly MigrationIdentity[],
  stored: MigrationHistory,
): Promise<void> {
  const rows = history.flatMap((it, index) => (it === stored[index] ? [] : [[index + 1, it]]));
  if (rows.length === 0) return;
  await executor.execute(
    `CREATE TABLE IF NOT EXISTS ${TABLE} (version INTEGER PRIMARY KEY NOT NULL, name TEXT NOT NULL)`,
  );
  const columns = await executor.query('SELECT name FROM pragma_table_info(?)', [TABLE]);
  if (!columns.some(({ name }) => name === 'identity'))
    await executor.execute(`ALTER TABLE ${TABLE} ADD COLUMN identity TEXT`);
  // Replace a row if a restored backup lacked that migration.
  await executor.execute(
    `INSERT OR REPLACE INTO ${TABLE} (version, name, identity)
       SELECT json_extract(value, '$[0]'), json_extract(value, '$[1].name'), json_extract(value, '$[1]')
       FROM json_each(?)`,
    [JSON.stringify(rows)],
  );
}
