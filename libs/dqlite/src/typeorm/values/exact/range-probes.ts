/**
 * A time has several stored forms, and ISO text sorts after all other times of its day. A bound that includes every form
 * therefore makes an index scan up to a day of other rows. Two ranges joined by OR would need a sort for ORDER BY.
 * Instead, a subquery probes the index, and selects a tighter bound if no row lies where the two bounds differ.
 *
 * The probe repeats the statement's simple conditions on the same table, so that it can use the same index. It runs
 * only if such an index exists. Any doubt selects the wide bound, which is always correct.
 */
import type { ColumnMetadata } from 'typeorm/metadata/ColumnMetadata.js';
import { toLiteral } from '../../../sql/rewrites/literals.js';
import { foldName, quoteAlways } from '../../../sql/sql-names.js';
import type { Nodes } from '../../../sql/sql-tree.js';
import { resolve } from '../expression-types.js';
import type { Scope } from '../scope.js';
import type { StatementEditor } from '../statement-editor.js';
import { type Condition, conditionsBeside } from './row-conditions.js';

/** The number of bounds on one column of a statement that look for an undeclared index. Each lookup is slow to prepare. */
const MAX_LOOKUPS = 64;

/** The SQL for the values of `ExactType.tighten()`, and for the bound that includes every form. */
export interface Bounds {
  readonly isUpper: boolean;
  readonly wide: string;
  readonly tight: string;
  readonly edge: string;
}

/**
 * @param equalities the pairs that are equal in every row for which the bound matters
 * @param lookups counts the statement's lookups of an index
 * @returns SQL for one or two bounds, all of which hold
 */
export function probedBounds(
  bounds: Bounds,
  column: Nodes,
  equalities: readonly (readonly Nodes[])[],
  scope: Scope,
  editor: StatementEditor,
  lookups: Map<ColumnMetadata, number>,
): string[] {
  const { origin } = resolve(column, scope);
  if (!origin || scope.isCommonTable(foldName(origin.entityMetadata.tableName)))
    return [bounds.wide];
  const { alias, conditions } = conditionsBeside(column, equalities, scope, editor);
  const probe = (known: readonly Condition[]): string =>
    probedBound(
      bounds,
      origin,
      alias,
      known.filter(({ isRepeatable }) => isRepeatable),
    );
  const constant = conditions.filter(({ joined }) => joined === undefined);
  // SQLite finds such rows by their key.
  if (fixesKey(origin, constant)) return [bounds.wide];
  if (!declaredPrefix(origin, conditions)) {
    const count = lookups.get(origin) ?? 0;
    if (count === MAX_LOOKUPS) return [bounds.wide];
    lookups.set(origin, count + 1);
  }
  const needsNoJoin = fixesKey(origin, conditions) || declaredPrefix(origin, constant);
  if (needsNoJoin || constant.length === conditions.length) return [probe(constant)];
  // A probe that depends on the join runs for each row, so prefer an index that needs no join.
  const first = `CASE WHEN ${hasIndexSql(origin, constant)} THEN ${probe(constant)} ELSE ${probe(conditions)} END`;
  // SQLite can use the first bound only if it reads the other table first.
  return [first, probe(constant)];
}

function probedBound(
  { isUpper, wide, tight, edge }: Bounds,
  column: ColumnMetadata,
  alias: string,
  known: readonly Condition[],
): string {
  const { tableName } = column.entityMetadata;
  const prefix = declaredPrefix(column, known);
  const conditions = prefix ? known.filter(({ fixed }) => fixed && prefix.includes(fixed)) : known;
  const hasRows = (from: string, to: string): string => {
    const range = `${quoteAlways(alias)}.${quoteAlways(column.databaseName)} BETWEEN ${from} AND ${to}`;
    const where = [...conditions.map(({ sql }) => `(${sql})`), range].join(' AND ');
    return `EXISTS (SELECT 1 FROM ${quoteAlways(tableName)} ${quoteAlways(alias)} WHERE ${where})`;
  };
  const tests = [
    ...(prefix ? [] : [hasIndexSql(column, known)]),
    // The condition of an outer join does not hold for a row without a partner.
    ...conditions.flatMap(({ joined }) => (joined ? `${joined} IS NOT NULL` : [])),
    // Ask first whether a lower bound would skip anything. In most tables, that probe finds an empty range.
    ...(isUpper
      ? [`NOT ${hasRows(edge, wide)}`]
      : [hasRows(edge, tight), `NOT ${hasRows(wide, edge)}`]),
  ];
  return `CASE WHEN ${tests.join(' AND ')} THEN ${tight} ELSE ${wide} END`;
}

function fixesKey({ entityMetadata }: ColumnMetadata, conditions: readonly Condition[]): boolean {
  const { primaryColumns } = entityMetadata;
  return primaryColumns.length > 0 && primaryColumns.every((it) => isFixed(it, conditions));
}

function isFixed(column: ColumnMetadata, conditions: readonly Condition[]): boolean {
  return conditions.some(({ fixed }) => fixed === column);
}

/** The columns that precede `column` in an index of its entity, if the conditions fix all of them. */
function declaredPrefix(
  column: ColumnMetadata,
  conditions: readonly Condition[],
): ColumnMetadata[] | undefined {
  const { primaryColumns, uniques, indices } = column.entityMetadata;
  const keys = [...uniques, ...indices.filter(({ where }) => !where)].map((it) => it.columns);
  return [primaryColumns, ...keys]
    .filter((key) => key.includes(column))
    .map((key) => key.slice(0, key.indexOf(column)))
    .find((prefix) => prefix.every((it) => isFixed(it, conditions)));
}

/** Asks the database the question of `declaredPrefix()`, because a migration may have created the index. */
function hasIndexSql(column: ColumnMetadata, conditions: readonly Condition[]): string {
  const nameOf = ({ databaseName }: ColumnMetadata): string => toLiteral(foldName(databaseName));
  const names = conditions.flatMap(({ fixed }) => (fixed ? nameOf(fixed) : []));
  const next = `SELECT lower(name) FROM pragma_index_info(list.name) WHERE lower(ifnull(name, '')) NOT IN (${names.join(', ')})`;
  const isUsable = conditions.length > 0 ? '' : 'NOT partial AND ';
  const table = toLiteral(column.entityMetadata.tableName);
  return `EXISTS (SELECT 1 FROM pragma_index_list(${table}) list WHERE ${isUsable}(${next}) = ${nameOf(column)})`;
}
