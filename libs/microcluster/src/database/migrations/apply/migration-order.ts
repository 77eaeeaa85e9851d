/**
 * Records which migration was applied at each version. Versions are only positions in a list. Without the records, a
 * reordered list or another application's list would be accepted, and a migration would run twice or never.
 */
import { z } from 'zod';
import {
  checksumOf,
  identityOf,
  identitySchema,
  sourceOf,
  timestampOf,
  withoutSuffixes,
  type MigrationIdentity,
} from '../../../settings/migration-identity.js';
import type { ExternalUpdate, SqlExecutor } from '../../../settings/schema-update.js';
import { hasTable } from '../../sql/has-table.js';
import { APPLICATION } from '../../tables/compatibility-table.js';
import { FeaturesTable } from '../../tables/features-table.js';
import { hasOwnString, isDistinct } from './migration-source.js';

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

/** Names that many migrations have, or that a minifier assigns. */
const GENERIC_NAME = /^(?:.{0,2}|default|migrate|migration)$/;

/** Migrations in order. The entry of a migration without a record is `undefined`. */
export type MigrationHistory = readonly (MigrationIdentity | undefined)[];

/** A migration of this release, which has its source text, or the record of one. */
type Candidate = MigrationIdentity & { readonly source?: string };
type Candidates = readonly (Candidate | undefined)[];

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

/** A release's migrations, for a comparison with records. */
export function candidatesOf(migrations: readonly ExternalUpdate[]): Candidate[] {
  return migrations.map((migration) => {
    const source = sourceOf(migration);
    return { ...identityOf(migration), checksum: checksumOf(source), source };
  });
}

function hasId(record: MigrationIdentity, other?: MigrationIdentity): boolean {
  return record.id !== undefined && record.id === other?.id;
}

function hasName(record: MigrationIdentity, other?: MigrationIdentity): boolean {
  const name = withoutSuffixes(record.name);
  return name === withoutSuffixes(other?.name ?? '') && !GENERIC_NAME.test(name);
}

function hasCode({ code, checksum }: MigrationIdentity, other?: MigrationIdentity): boolean {
  const value = code ?? checksum;
  return value !== undefined && (value === other?.code || value === other?.checksum);
}

/** The index in `list` that best matches the applied migration at `index`. A match may be an accident of the build. */
function locate(applied: MigrationHistory, index: number, list: Candidates): number | undefined {
  const [record, own] = [applied[index], list[index]];
  if (record === undefined) return undefined;
  // The source text outranks a function's name if that has changed, or may only state a position.
  const trustsName =
    own?.id !== undefined || (hasName(record, own) && !isNumbered(own?.name ?? '', list));
  for (const matches of trustsName ? [hasId, hasName, hasCode] : [hasId, hasCode, hasName]) {
    // A value that several migrations share identifies none of them, as with the closures of one factory.
    if (applied.filter((it) => matches(record, it)).length > 1) continue;
    const found = list.flatMap((it, at) =>
      matches(record, it) && !haveDifferentIds(it, record) ? [at] : [],
    );
    if (found.length === 1 || (found.length > 1 && !found.includes(index))) return found[0];
  }
  return undefined;
}

/** Whether `record` describes `target`, and cannot describe another build of `own`, which is in the record's place. */
function provesMove(record: MigrationIdentity, own: Candidate, target: Candidate): boolean {
  if (hasId(record, target)) return true;
  // Other records may come from several builds, so their names and checksums prove nothing.
  if (own.source === undefined || target.source === undefined) return false;
  // A bundler numbers or prefixes a name that several modules declare. Large minified bundles have names of 3 letters.
  const stem = ({ name }: MigrationIdentity): string => name.replace(/\$?\d+$/, '');
  const isOwnName = record.name.length <= 3 || stem(own).endsWith(stem(record));
  if (hasName(record, target) && !isOwnName) return true;
  if (!hasCode(record, target)) return false;
  // A build adds no id, so the author has changed the migration in this place.
  const differs = record.id === undefined && own.id !== undefined ? hasOwnString : isDistinct;
  return differs(target.source, own.source);
}

/**
 * Finds the first applied migration that `list` has moved, or has replaced with one of another id. Migrations that have
 * only exchanged their positions are accepted, because each has run once. That lets the lists of two branches converge.
 */
export function findMisplaced(
  applied: MigrationHistory,
  list: Candidates,
): { readonly index: number; readonly movedTo: number | undefined } | undefined {
  const positions = applied.slice(0, list.length).map((_, index) => locate(applied, index, list));
  for (const [index, movedTo] of positions.entries()) {
    const [record, own, target] = [applied[index], list[index], list[movedTo ?? index]];
    if (!record || !own || !target || isInCycle(positions, index)) continue;
    const hasMoved = movedTo !== undefined && provesMove(record, own, target);
    if (hasMoved || haveDifferentIds(record, own)) return { index, movedTo };
  }
  return undefined;
}

/** Whether the migration at `index` has kept its position, or has exchanged it with other applied migrations. */
function isInCycle(positions: readonly (number | undefined)[], index: number): boolean {
  const visited = new Set<number>();
  for (let at = positions[index]; at !== undefined && !visited.has(at); at = positions[at]) {
    visited.add(at);
  }
  return visited.has(index);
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
