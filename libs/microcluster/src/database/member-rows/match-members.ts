/**
 * Makes copied rows refer to this cluster's members. A member's ID follows the order of joining, and a replaced machine
 * has a new ID and certificate, so members are matched by name.
 *
 * The rows of absent members are resolved first, while all keys still have the source's meaning. The remaining keys are
 * then replaced.
 */
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { executorOn, type AnyConnection, type CallOptions } from '../sql/any-connection.js';
import { quoteAlways, quoteName, quoteText } from '../sql/sql-literals.js';
import { FeaturesTable } from '../tables/features-table.js';
import { TABLE_REGISTRY } from '../tables/table-registry.js';
import type { SchemaObject } from '../copy/contents.js';
import { schemaObjects } from '../copy/read-contents.js';
import { createAsStored, ignoringChecks } from '../copy/stored-rows.js';
import { MEMBERS, readMemberKeys, type MemberKeys } from './member-keys.js';
import { OrphanedRows, type Executor, type Orphans } from './orphaned-rows.js';
import {
  isSameColumn,
  memberColumns,
  readColumns,
  readReferences,
  type MemberColumn,
  type Reference,
} from './references.js';
import { selectTriggers } from './select-triggers.js';

export interface CopiedRows {
  /** The database with the rows. Foreign keys must be off. */
  readonly connection: AnyConnection;
  readonly isCopied: (table: string) => boolean;
  /** The members of the cluster that the rows come from. */
  readonly members: readonly MemberKeys[];
  /** The foreign keys after pending migrations. One of them may be new, while its column already holds members. */
  readonly laterReferences?: readonly Reference[];
}

export interface MatchedMembers {
  /** Describes the rows that were updated or deleted because their parent is absent. */
  readonly orphanedRows: string[];
  readonly hasReplacedKeys: boolean;
}

type Key = string | number;

interface Replacement extends MemberColumn {
  readonly keys: readonly (readonly [from: Key, to: Key])[];
}

/** Far from every ID. Keys pass through this range, because SQLite checks UNIQUE after each row of a swap. */
const TEMPORARY_KEYS = -(2 ** 40);

/** @param cluster reads the framework's tables */
export async function matchMembers(
  copy: CopiedRows,
  cluster: Executor,
  options: CallOptions,
): Promise<MatchedMembers> {
  const { connection, isCopied } = copy;
  const sql = executorOn(connection, options);
  const { references, absent, replacements } = await planMatch(copy, sql, cluster);
  const hasReplacedKeys = replacements.length > 0;
  if (absent.length === 0 && !hasReplacedKeys) return { orphanedRows: [], hasReplacedKeys };

  const objects = await schemaObjects(connection, options);
  const triggers = objects.filter(({ type, table }) => type === 'trigger' && isCopied(table));
  const enableOnly = async (enabled: readonly SchemaObject[]): Promise<void> => {
    for (const { name } of triggers) await sql.execute(`DROP TRIGGER IF EXISTS ${quoteName(name)}`);
    for (const trigger of enabled) await createAsStored(connection, trigger.sql, options);
  };
  const registry = TABLE_REGISTRY.with(await new FeaturesTable(sql).schemas());
  const { forOrphans, forKeys } = selectTriggers(triggers, objects, registry);

  await enableOnly(forOrphans);
  const orphaned = new OrphanedRows(sql, references);
  for (const [parent, orphans] of absent) await orphaned.resolve(orphans, parent);
  const orphanedRows = await orphaned.finish();
  await enableOnly(forKeys);
  await ignoringChecks(connection, options, () => replaceKeys(sql, replacements));
  await enableOnly(triggers);
  return { orphanedRows, hasReplacedKeys };
}

interface MatchPlan {
  readonly references: readonly Reference[];
  readonly absent: readonly (readonly [parent: string, orphans: Orphans])[];
  readonly replacements: readonly Replacement[];
}

async function planMatch(
  { isCopied, members, laterReferences = [] }: CopiedRows,
  sql: Executor,
  cluster: Executor,
): Promise<MatchPlan> {
  const declared = await readReferences(sql);
  const later = laterReferences.filter((it) => !declared.some((own) => isSameColumn(own, it)));
  const current = new Map((await readMemberKeys(cluster)).map((it) => [it.name, it]));
  const columns: MemberColumn[] = [];
  const replacements: Replacement[] = [];
  for (const candidate of memberColumns([...declared, ...later])) {
    const { table, column, key } = candidate;
    const stored = (await readColumns(sql, table)).find(({ name }) => name === column);
    if (!isCopied(table) || stored === undefined) continue;
    columns.push(candidate);
    const keys = members
      .map((it) => [it[key], (current.get(it.name) ?? it)[key]] as const)
      .filter(([from, to]) => from !== to);
    if (keys.length === 0) continue;
    if (stored.isGenerated) throw generatedKeyError(candidate);
    replacements.push({ ...candidate, keys });
  }

  const absent: [string, Orphans][] = [];
  for (const member of members.filter(({ name }) => !current.has(name))) {
    for (const it of columns)
      absent.push([`Member "${member.name}"`, rowsWhere(it, 'IN', [member[it.key]])]);
  }
  const matched = members.filter(({ name }) => current.has(name));
  const references = declared.filter(({ table }) => isCopied(table));
  for (const it of references.filter(({ parent }) => TABLE_REGISTRY.isFrameworkTable(parent))) {
    const key = columns.find((other) => it.parent === MEMBERS && isSameColumn(other, it))?.key;
    const keys = key ? matched.map((member) => member[key]) : await parentKeys(cluster, it);
    absent.push([`Missing from ${it.parent}`, rowsWhere(it, 'NOT IN', keys)]);
  }
  return { references, absent, replacements };
}

function generatedKeyError({ table, column, key }: MemberColumn): MicroclusterError {
  const reason =
    `The generated column "${column}" of "${table}" refers to members by their ${key}, which differs in this ` +
    `cluster. Nothing was changed. Use a cluster in which each member has its former ${key}, or a new name`;
  return new MicroclusterError('CONFLICT', { reason });
}

/** The framework creates most of its tables on first use, so the parent may not exist. */
async function parentKeys(cluster: Executor, { parent, parentColumn }: Reference): Promise<Key[]> {
  if (!(await readColumns(cluster, parent)).some(({ name }) => name === parentColumn)) return [];
  const rows = await cluster.query(
    `SELECT +${quoteAlways(parentColumn)} AS value FROM ${quoteName(parent)}`,
  );
  return rows.map(({ value }) => (typeof value === 'number' ? value : String(value)));
}

function rowsWhere(
  { table, column, onDelete }: Reference,
  operator: 'IN' | 'NOT IN',
  keys: readonly Key[],
): Orphans {
  const value = `+${quoteAlways(column)} COLLATE BINARY`;
  const list = `SELECT ${typed('value', keys[0])} FROM json_each(${quoteText(JSON.stringify(keys))})`;
  const condition = `${value} IS NOT NULL AND ${value} ${operator} (${list})`;
  return { table, columns: [column], onDelete, condition };
}

/** Gives a value the affinity of the parent's column, so that the text `2` refers to the ID 2, as in a foreign key. */
function typed(value: string, example: Key | undefined): string {
  return `CAST(${value} AS ${typeof example === 'number' ? 'INTEGER' : 'TEXT'})`;
}

async function replaceKeys(sql: Executor, replacements: readonly Replacement[]): Promise<void> {
  const literal = (key: Key): string => typed(quoteText(String(key)), key);
  const update = ({ table, column }: Reference, keys: Replacement['keys']): Promise<unknown> => {
    const name = quoteAlways(column);
    const cases = keys.map(([from, to]) => `WHEN ${literal(from)} THEN ${literal(to)}`);
    const value = `CASE +${name} COLLATE BINARY ${cases.join(' ')} END`;
    // OR ABORT overrides a table's ON CONFLICT REPLACE, which would delete a row without a report.
    return sql.execute(
      `UPDATE OR ABORT ${quoteName(table)} SET ${name} = ${value} WHERE ${value} IS NOT NULL`,
    );
  };
  for (const it of replacements) {
    const keys = it.keys.map(([from], at) => [from, TEMPORARY_KEYS + at] as const);
    await update(it, keys);
  }
  for (const it of replacements) {
    const keys = it.keys.map(([, to], at) => [TEMPORARY_KEYS + at, to] as const);
    await update(it, keys);
  }
}
