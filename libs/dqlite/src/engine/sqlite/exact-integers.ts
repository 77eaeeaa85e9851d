/** Reads integers beyond 2^53 exactly. sqlite3 returns them as rounded numbers. */
import { quoteAlways } from '../../sql/sql-names.js';
import type { SqlValue } from '../../values.js';
import type { SqlRow } from '../engine.js';
import type { Sqlite3Row } from './binding.js';

const MAX = Number.MAX_SAFE_INTEGER;
/** Cannot occur in a name that SQLite accepts from a statement. */
const SUFFIX = '\u0001exact';

/** Whether sqlite3 may have rounded a value of the row. */
export function mayBeRounded(row: Sqlite3Row): boolean {
  for (const name in row) {
    const value = row[name];
    if (typeof value === 'number' && (value > MAX || value < -MAX)) return true;
  }
  return false;
}

const NAME = '(?:"(?:[^"]|"")+"|`(?:[^`]|``)+`|\\w+)';
const RETURNS_COLUMNS = new RegExp(
  String.raw`\sRETURNING\s+(?:\*|${NAME}(?:\s*,\s*${NAME})*)[\s;]*$`,
  'i',
);

/**
 * Adds the extra columns of {@link withExactIntegers} to the RETURNING clause of a write.
 *
 * @param columns the names of its result columns
 * @returns undefined if the clause has an expression or an alias, because the result names are then not table columns
 */
export function returningExactIntegers(
  sql: string,
  columns: readonly string[],
): string | undefined {
  if (!RETURNS_COLUMNS.test(sql)) return undefined;
  return [sql.replace(/(?<![\s;])[\s;]+$/, ''), ...digitsOf(columns)].join(', ');
}

/**
 * Wraps a query to add an extra column for each column. It holds the digits of an integer beyond 2^53, and otherwise
 * NULL.
 */
export function withExactIntegers(sql: string, columns: readonly string[]): string {
  // Name each column, because a subquery spells it as the statement does, and a result as the table does.
  const named = columns.map((column) => `${quoteAlways(column)} AS ${quoteAlways(column)}`);
  const all = [...named, ...digitsOf(columns)].join(', ');
  return `SELECT ${all} FROM (${sql.replace(/(?<![\s;])[\s;]+$/, '')}\n)`;
}

function digitsOf(columns: readonly string[]): string[] {
  return columns.map((column) => {
    const name = quoteAlways(column);
    return (
      `CASE WHEN typeof(${name}) = 'integer' AND ${name} NOT BETWEEN ${-MAX} AND ${MAX}` +
      ` THEN CAST(${name} AS TEXT) END AS ${quoteAlways(column + SUFFIX)}`
    );
  });
}

/** Converts a row of {@link withExactIntegers} into a row of the original query. @param keys those of that row */
export function toExactRow(row: Sqlite3Row, columns: readonly string[], keys = columns): SqlRow {
  const exact: Record<string, SqlValue> = {};
  for (const [at, name] of columns.entries()) {
    const digits = row[name + SUFFIX];
    exact[keys[at] ?? name] = typeof digits === 'string' ? BigInt(digits) : (row[name] ?? null);
  }
  return exact;
}
