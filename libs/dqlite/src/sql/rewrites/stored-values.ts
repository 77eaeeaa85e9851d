/**
 * Makes a statement return values exactly as they are stored.
 *
 * The dqlite protocol converts the values of columns declared BOOLEAN, DATE, DATETIME or TIMESTAMP: NULL becomes false,
 * and a value of an unexpected storage class crashes the server (dqlite-protocol.md, "Values"). An expression has no
 * declared type, so a statement that reads from a table with such a column is rewritten to select `+column` for each
 * result column.
 */
import { splitAtCommas } from '../sql-lists.js';
import { quoteAlways } from '../sql-names.js';
import { isPunctuation, isWord, tokens } from '../sql-tokens.js';
import type { BoundStatement } from './bound-statement.js';
import { columnAliases } from './column-names.js';

/** The name of the wrapping CTE, chosen so that it does not shadow an application table. */
const RESULT = '"stored values"';

/** The columns that one statement must select as expressions. */
export interface StoredColumns {
  /** The result columns of a query, or the table's columns for a write with RETURNING. */
  readonly names: readonly string[];
  /** The rewritten SQL, memoized by {@link preserveStoredValues}. */
  rewritten?: string;
}

/** Selects `columns` as expressions. @param columns what `engine/stored-values.ts` has looked up for this statement */
export function preserveStoredValues(
  statement: BoundStatement,
  columns: StoredColumns | undefined,
): BoundStatement {
  if (columns === undefined) return statement;
  const { sql, returning, followsSchema } = statement.parsed;
  const wrap = followsSchema ? wrapByName : wrapByPosition;
  columns.rewritten ??= (returning ? rewriteReturning : wrap)(sql, columns.names);
  return statement.with(columns.rewritten);
}

/**
 * The columns of `*` can move after the lookup. Not every name can be selected, however: SQLite renames duplicates to
 * `id:1` and later ones randomly, and the client changes the quotes in the name of an expression.
 */
function wrapByName(sql: string, columns: readonly string[]): string {
  const hasUnstableNames = columns.some((name) => /:\d{2,}$|"/.test(name));
  if (hasUnstableNames || columnAliases(sql) !== undefined) return wrapByPosition(sql, columns);
  return `WITH ${RESULT} AS (\n${sql}\n) SELECT ${columns.map(asExpression).join()} FROM ${RESULT}`;
}

function wrapByPosition(sql: string, columns: readonly string[]): string {
  const names = columns.map((_, at) => `c${at}`);
  const selected = columns.map((column, at) => `+c${at} AS ${quoteAlways(column)}`);
  return `WITH ${RESULT}(${names.join()}) AS (\n${sql}\n) SELECT ${selected.join()} FROM ${RESULT}`;
}

/** A write cannot be wrapped in another statement, so its RETURNING clause is rewritten instead. */
function rewriteReturning(sql: string, columns: readonly string[]): string {
  const all = [...tokens(sql)];
  const clause = all.findLastIndex((token) => isWord(token, 'RETURNING'));
  const items = splitAtCommas(all.slice(clause + 1)).flatMap((item) => {
    const [name, as] = item;
    if (isPunctuation(name, '*') && columns.length > 0) return columns.map(asExpression);
    const text = sql.slice(name?.start, item.at(-1)?.end);
    // Change only a name. Anything else is already an expression.
    if (name?.kind !== 'word' && name?.kind !== 'quoted') return text;
    if (isWord(as, 'AS')) return `+${text}`;
    const column = columns.find((it) => it.toLowerCase() === name.text.toLowerCase());
    return as === undefined && column !== undefined ? asExpression(column) : text;
  });
  return `${sql.slice(0, all[clause]?.end)} ${items.join(', ')}`;
}

function asExpression(column: string): string {
  return `+${quoteAlways(column)} AS ${quoteAlways(column)}`;
}
