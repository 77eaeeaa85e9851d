/** Judges the changes to the columns, unique keys and checks of a table that the previous release knows. */
import { type Nodes, nameOf } from '@microcluster/dqlite/internal';
import { mentions, normalize } from '../../sql/sql-comparison.js';
import { quoteAlways } from '../../sql/sql-literals.js';
import type { BreakingChange, ConstraintChange } from './constraint-changes.js';
import { acceptsDefault, affinity, cannotFail, enumOf, isNeverNull } from './expressions.js';
import type { Column, UniqueKey } from './table-definition.js';
import type { Table } from './schema-snapshot.js';
import { fitsType, isConstrained } from './writes.js';

export function* tableChanges(before: Table, after: Table): Generator<BreakingChange> {
  const table = quoteAlways(before.name);
  for (const option of missing(before.options, after.options, String)) {
    yield `removes ${option} from the table ${table}`;
  }
  for (const option of missing(after.options, before.options, String)) {
    yield `adds ${option} to the table ${table}`;
  }
  for (const [key, column] of before.columns) yield* columnChanges(key, column, after);
  for (const [key, column] of after.columns) {
    const risk = before.columns.has(key) ? undefined : newColumnRisk(column, after);
    if (risk !== undefined) yield `adds ${describeColumn(after, column)}, which ${risk}`;
  }
  yield* uniqueKeyChanges(before, after);
  yield* checkChanges(before, after);
}

/**
 * Whether the previous release never updates these columns, and leaves one of them NULL when it inserts. It then
 * cannot violate a unique or foreign key over them.
 */
export function staysNull(before: Table, after: Table, columns: readonly string[]): boolean {
  return (
    columns.every((key) => isNewPlainColumn(before, after, key)) &&
    columns.some((key) => after.columns.get(key)?.default.length === 0)
  );
}

function isNewPlainColumn(before: Table, after: Table, key: string): boolean {
  return !before.columns.has(key) && after.columns.get(key)?.generated.length === 0;
}

function* columnChanges(key: string, old: Column, table: Table): Generator<string> {
  const subject = describeColumn(table, old);
  const column = table.columns.get(key);
  if (column === undefined) {
    yield `drops ${subject}`;
    return;
  }
  if (typeFamily(old.type) !== typeFamily(column.type)) {
    yield `changes the type of ${subject} from ${old.type || 'none'} to ${column.type || 'none'}`;
  }
  if (old.collation !== column.collation) yield `changes the collation of ${subject}`;
  if (normalize(old.generated) !== normalize(column.generated)) {
    yield `changes how ${subject} is generated`;
  }
  if (old.notNull === undefined) {
    // SQLite replaces NULL in the rowid with a generated value.
    if (column.notNull !== undefined && table.rowid !== key) yield `makes ${subject} NOT NULL`;
  } else if (old.notNull !== (column.notNull ?? 'ABORT')) {
    yield `changes the ON CONFLICT clause of ${subject}`;
  }
  if (normalize(old.default) === normalize(column.default)) return;
  const wasRequired = old.notNull !== undefined && old.default.length === 0;
  if (column.default.length === 0) yield `drops the default of ${subject}`;
  else if (!wasRequired && !isSafeDefaultChange(key, column, table)) {
    yield `changes the default of ${subject} to a value that may be rejected`;
  }
}

/** SQLite ignores lengths. Arrays, times, booleans and decimals share an affinity with types that are read differently. */
function typeFamily(type: string): string {
  if (type.endsWith(' array')) return type;
  if (affinity(type) !== 'numeric') return affinity(type);
  return type.replace(/ \(.*/, '').replace('boolean', 'bool');
}

function isSafeDefaultChange(key: string, column: Column, table: Table): boolean {
  const checks = table.checks.filter(
    (check) => enumOf(check)?.column !== key || !acceptsDefault(check, column),
  );
  return newColumnRisk(column, table) === undefined && !isConstrained({ ...table, checks }, key);
}

/** Why an INSERT that does not name the column may fail. */
function newColumnRisk(column: Column, table: Table): string | undefined {
  const isGenerated = column.generated.length > 0;
  const value = isGenerated ? column.generated : column.default;
  if (value.length === 0) return column.notNull && 'is NOT NULL and has no default';
  // SQLite reads a single name after DEFAULT as a string.
  const isLiteral = !isGenerated && value.length === 1;
  const isComputable =
    isLiteral ||
    (cannotFail(value, { table, qualifiers: [''], allowsTime: !isGenerated }) &&
      (column.notNull === undefined || isNeverNull(value, table)));
  if (isComputable && fitsType(table, column.type, value)) return undefined;
  return `has ${isGenerated ? 'an expression' : 'a default'} that can fail`;
}

function* uniqueKeyChanges(before: Table, after: Table): Generator<BreakingChange> {
  const table = quoteAlways(before.name);
  const primaryKey = ({ uniqueKeys, rowid }: Table): string =>
    JSON.stringify([uniqueKeys.filter(({ isPrimary }) => isPrimary).map(identify), rowid]);
  if (primaryKey(before) !== primaryKey(after)) yield `changes the primary key of ${table}`;

  const change = (verb: 'adds' | 'drops', { index, parts }: UniqueKey): ConstraintChange => {
    const names = parts.map((part) => (part.length === 1 ? nameOf(part[0]) : normalize(part)));
    const columns = `${table} (${names.map(quoteAlways).join(', ')})`;
    const subject =
      index === undefined ? `constraint ${columns}` : `index ${quoteAlways(index)} on ${table}`;
    return {
      change: `${verb} the unique ${subject}`,
      constraint: `unique ${before.name}(${names.join(', ')})`,
      effects: [
        verb === 'adds'
          ? `a write fails if it duplicates a value of ${columns}`
          : `an upsert on ${columns} fails, and other writes can create duplicates`,
      ],
    };
  };
  for (const key of missing(before.uniqueKeys, after.uniqueKeys, identify)) {
    if (!key.isPrimary) yield change('drops', key);
  }
  for (const key of missing(after.uniqueKeys, before.uniqueKeys, identify)) {
    const conditions = columnsIn(after, key.where);
    const isSafe =
      staysNull(before, after, key.parts.map(normalize)) &&
      conditions.every((column) => isNewPlainColumn(before, after, column));
    if (!key.isPrimary && !isSafe) yield change('adds', key);
  }
}

function identify({ parts, where, onConflict }: UniqueKey): string {
  return JSON.stringify([parts.map(normalize).toSorted(), normalize(where), onConflict]);
}

function* checkChanges(before: Table, after: Table): Generator<string> {
  const describe = (check: Nodes): string =>
    `the constraint CHECK (${normalize(check)}) of ${quoteAlways(before.name)}`;
  for (const old of missing(before.checks, after.checks, normalize)) {
    if (!after.checks.some((check) => extendsEnum(old, check))) yield `drops ${describe(old)}`;
  }
  for (const check of missing(after.checks, before.checks, normalize)) {
    if (before.checks.some((old) => extendsEnum(old, check))) continue;
    const [key = '', ...others] = columnsIn(after, check);
    const column = after.columns.get(key);
    const isSafe =
      column !== undefined &&
      others.length === 0 &&
      isNewPlainColumn(before, after, key) &&
      acceptsDefault(check, column);
    if (!isSafe) yield `adds ${describe(check)}`;
  }
}

function extendsEnum(before: Nodes, after: Nodes): boolean {
  const [old, current] = [enumOf(before), enumOf(after)];
  if (old === undefined || old.column !== current?.column) return false;
  return old.values.every((value) => current.values.includes(value));
}

function columnsIn(table: Table, expression: Nodes): string[] {
  return [...table.columns.keys(), 'rowid'].filter((key) => mentions(expression, key));
}

/** The items that have no equivalent in `others`. */
function missing<T>(items: readonly T[], others: readonly T[], id: (item: T) => string): T[] {
  const ids = new Set(others.map(id));
  return items.filter((item) => !ids.has(id(item)));
}

export function describeColumn(table: Table, column: Column): string {
  return `the column ${quoteAlways(table.name)}.${quoteAlways(column.name)}`;
}
