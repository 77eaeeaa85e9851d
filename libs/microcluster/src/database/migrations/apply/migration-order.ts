/**
 * Records which migration was applied at each version. Versions are only positions in a list. Without the records, a
 * reordered list or another application's list would be accepted, and a migration would run twice or never.
 */
import { z } from 'zod';
import {
  checksumOf,
  identityOf,
  identitySchema,
  isMigrationClass,
  sourceOf,
  timestampOf,
  withoutSuffixes,
  type MigrationIdentity,
} from '../../../settings/migration-identity.js';
import { withoutMark } from '../../../settings/migration-marks.js';
import type { ExternalUpdate, SqlExecutor } from '../../../settings/schema-update.js';
import { hasTable } from '../../sql/has-table.js';
import { APPLICATION } from '../../tables/compatibility-table.js';
import { FeaturesTable } from '../../tables/features-table.js';
import { probeStatements } from './migration-statements.js';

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

/** A string literal, a word or a symbol of JavaScript. */
const TOKEN = /(["'`])(?:\\.|(?!\1)[^\\])*\1|[\w$]+|\S/gs;

/** An applied migration that is not in its place, and its index in the list if the list has it. */
export interface Misplaced {
  readonly index: number;
  readonly movedTo: number | undefined;
}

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
function locate(
  applied: MigrationHistory,
  index: number,
  list: MigrationHistory,
): number | undefined {
  const record = applied[index];
  const own = list[index];
  // The code outranks a function's name if that has changed, or may only state a position.
  const trustsName =
    own?.id !== undefined || (own?.name === record?.name && !isNumbered(own?.name ?? '', list));
  const code = ['statements', 'checksum'] as const;
  const keys = trustsName ? (['name', ...code] as const) : ([...code, 'name'] as const);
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
): Misplaced | undefined {
  const misplaced = applied.slice(0, list.length).flatMap((record, index) => {
    const movedTo = locate(applied, index, list);
    const isInPlace = (movedTo ?? index) === index && !haveDifferentIds(record, list[index]);
    return isInPlace ? [] : [{ index, movedTo }];
  });
  const isExchange = misplaced.every(({ index }) => misplaced.some((it) => it.movedTo === index));
  return isExchange ? undefined : misplaced[0];
}

/** Like {@link findMisplaced}, for a release's migrations. The result does not depend on how the release was built. */
export async function findMisplacedIn(
  stored: MigrationHistory,
  migrations: readonly ExternalUpdate[],
): Promise<Misplaced | undefined> {
  const list = migrations.map(identityOf);
  const applied = inThisBuild(stored, migrations);
  const unmarked = migrations.map(withoutMark);
  const probe = async (at: number): Promise<string | undefined> => {
    const [migration, own] = [unmarked[at], list[at]];
    if (migration === undefined || own === undefined || isMigrationClass(migration)) return;
    own.statements = await probeStatements(migration);
    return own.statements;
  };
  const pending = [...list.keys()].slice(applied.length);
  const positions = applied.map((_, index) => locate(applied, index, list));
  for (const [index, migration] of migrations.entries()) {
    const [record, position] = [applied[index], positions[index]];
    if (record?.statements === undefined) continue;
    // Call migrations only in doubt. Code with neither a name nor a string may match by the accident of a build.
    const isDistinctive = !GENERIC_NAME.test(record.name) || /["'`]/.test(sourceOf(migration));
    if (position === index && isDistinctive) continue;
    const moved = position === undefined || position === index ? [] : [position];
    let isSuspect = moved.length > 0;
    for (const at of [...moved, ...pending]) {
      if ((await probe(at)) === record.statements) isSuspect = true;
    }
    if (isSuspect) await probe(index);
  }
  return findMisplaced(applied, list);
}

/**
 * Translates the records to the names that this build has chosen. Release 0.6 includes a bundler's suffixes in the name
 * and the checksum. Its records have no `statements` that could settle a doubt, so a migration stays in its place if
 * only generated names distinguish it from the recorded code.
 */
function inThisBuild(
  records: MigrationHistory,
  migrations: readonly ExternalUpdate[],
): MigrationHistory {
  const sources = new Map<string | undefined, string>();
  const plain = migrations.map(sourceOf).map((source) => {
    const text = withoutSuffixes(source);
    sources.set(checksumOf(source), text).set(checksumOf(text), text);
    return text;
  });
  return records.map((record, index) => {
    if (record === undefined) return undefined;
    const [name, own] = [withoutSuffixes(record.name), plain[index] ?? ''];
    const recorded = record.checksum && sources.get(record.checksum);
    if (!recorded) return { ...record, name };
    const isOwn = record.statements === undefined && differInGeneratedNames(own, recorded);
    return { ...record, name, checksum: checksumOf(isOwn ? own : recorded) };
  });
}

/** Whether two source texts differ only in names that a minifier, or the import of a default export, has produced. */
function differInGeneratedNames(one: string, other: string): boolean {
  const tokensOf = (source: string): string[] => source.match(TOKEN) ?? [];
  const isGenerated = (token: string): boolean => /^[a-z_$][\w$]?$|^\w+_default$/i.test(token);
  const [left, right] = [tokensOf(one), tokensOf(other)];
  return (
    left.length === right.length &&
    left.every((it, at) => it === right[at] || isGenerated(it) || isGenerated(right[at] ?? ''))
  );
}

/** The records without what depends on the build, for a comparison with the records of another build. */
export function withoutBuildDetails(records: MigrationHistory): MigrationHistory {
  return records.map((it) => it && { ...it, name: withoutSuffixes(it.name), checksum: undefined });
}

/**
 * The records for the first `count` of `migrations`. A missing record is filled in from the list. An existing one keeps
 * describing what has run, unless the migration has gained an id, or has a new name with the same id.
 *
 * @param applied the records before the pending migrations ran
 * @param statements the checksums of the statements that those migrations have run, by version
 */
export function updatedHistory(
  applied: MigrationHistory,
  migrations: readonly ExternalUpdate[],
  count: number = migrations.length,
  statements: ReadonlyMap<number, string | undefined> = new Map(),
): MigrationIdentity[] {
  const list = migrations.map(identityOf);
  return list.slice(0, count).map((own, index) => {
    const record = applied[index];
    if (record === undefined) {
      return own.id === undefined ? { ...own, statements: statements.get(index + 1) } : own;
    }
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
