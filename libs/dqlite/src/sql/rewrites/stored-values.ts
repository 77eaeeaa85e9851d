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
import { isDqliteError } from '../../errors/index.js';
import type { SqlValue } from '../../values.js';
import type { SqlResult } from '../../engine/engine.js';
import { BoundStatement } from './bound-statement.js';
import { columnAliases } from './column-names.js';

/** Runs a schema query on the connection of the statement that is being looked up. */
type Run = (query: BoundStatement) => Promise<SqlResult>;

/**
 * Lists the tables that have a converted column, and all views, because any view may expose one. It does not inspect
 * views and virtual tables: the whole query would fail on a view of a dropped table or on a missing module.
 */
const CONVERTED_TABLES = new BoundStatement(`
  SELECT DISTINCT t.name FROM sqlite_master t, pragma_table_info(t.name) c
  WHERE t.type = 'table' AND t.sql NOT LIKE 'CREATE VIRTUAL%'
    AND upper(c.type) IN ('BOOLEAN', 'DATE', 'DATETIME', 'TIMESTAMP')
  UNION ALL SELECT name FROM sqlite_master WHERE type = 'view'`);
/** A SELECT, because a PRAGMA always goes to the leader. */
const SCHEMA_VERSION = new BoundStatement('SELECT schema_version FROM pragma_schema_version');
/** The name of the wrapping CTE, chosen so that it does not shadow an application table. */
const RESULT = '"stored values"';
/** Cache limits. Statements that recur are short, and there are few of them. */
const MAX_CACHE_ENTRIES = 1000;
const MAX_CACHED_LENGTH = 8192;

/** The columns that one statement must select as expressions. */
export interface StoredColumns {
  /** The result columns of a query, or the table's columns for a write with RETURNING. */
  readonly names: readonly string[];
  /** The rewritten SQL, memoized by {@link preserveStoredValues}. */
  rewritten?: string;
}

/** The cached lookups for one version of the schema. */
interface SchemaCache {
  /** The result of {@link SCHEMA_VERSION}; undefined until a statement with `*` runs. */
  readonly version?: number;
  /** The result of {@link CONVERTED_TABLES} in lower case; undefined until the first read. */
  tables?: readonly string[];
  /** The result of each lookup, by SQL. `null` means that the statement needs no rewrite. */
  readonly columns: Map<string, StoredColumns | null>;
}

/** Finds out from the schema which statements need {@link preserveStoredValues}. */
export class StoredValues {
  /** Replaced as a whole, so that a lookup that is still running cannot put stale data into the new cache. */
  #cache: SchemaCache = { columns: new Map() };

  /** Clears the cache. Call it after a schema change. */
  invalidate(): void {
    this.#cache = { columns: new Map() };
  }

  /** Returns undefined if the protocol converts none of the values that the statement returns. */
  async lookUp(statement: BoundStatement, run: Run): Promise<StoredColumns | undefined> {
    const { sql, parsed } = statement;
    const returnsRows = parsed.kind === 'read' || parsed.returning;
    if (!returnsRows || /^explain\b/i.test(parsed.sql)) return undefined;
    // Do not cache the columns of `*`, because another client may change them, even while a write waits for the lock.
    if (parsed.followsSchema) {
      if (parsed.returning) return { names: await findColumns(statement, run) };
      const version = Number((await run(SCHEMA_VERSION)).rows[0]?.[0]);
      if (version !== this.#cache.version) this.#cache = { version, columns: new Map() };
    }
    const cache = this.#cache;
    const cached = cache.columns.get(sql);
    if (cached !== undefined) return cached ?? undefined;
    // Concurrent callers do not share this query, because each has its own deadline and connection.
    cache.tables ??= (await run(CONVERTED_TABLES)).rows.map(([name]) => String(name).toLowerCase());
    const text = parsed.sql.toLowerCase();
    const isAffected = cache.tables.some((name) => text.includes(name));
    const columns = isAffected ? { names: await findColumns(statement, run) } : undefined;
    const isCacheable = !isAffected || !parsed.followsSchema;
    if (isCacheable && sql.length <= MAX_CACHED_LENGTH) {
      if (cache.columns.size >= MAX_CACHE_ENTRIES) cache.columns.clear();
      cache.columns.set(sql, columns ?? null);
    }
    return columns;
  }
}

async function findColumns(statement: BoundStatement, run: Run): Promise<readonly string[]> {
  const { sql, returning, target } = statement.parsed;
  if (!returning) {
    return (
      columnAliases(sql) ??
      (await run(statement.with(`SELECT * FROM (\n${sql}\n) LIMIT 0`))).columns
    );
  }
  if (target === undefined) return [];
  const table = `${target.schema === undefined ? '' : `${quoteAlways(target.schema)}.`}${quoteAlways(target.name)}`;
  return (await run(new BoundStatement(`SELECT * FROM ${table} LIMIT 0`))).columns;
}

/** Whether a result contains converted values, which means that another client changed the schema after the lookup. */
export function hasConvertedValues({ rows }: Pick<SqlResult, 'rows'>): boolean {
  return rows.some((row) => row.some(isConverted));
}

/** Whether SQLite could not compile a rewritten statement, as when another client dropped a column after the lookup. */
export function isColumnMismatch(error: unknown): boolean {
  const message = isDqliteError(error, 'SQL') ? error.serverMessage : undefined;
  return /^(?:no such column|table stored values has)/.test(message ?? '');
}

function isConverted(value: SqlValue): boolean {
  return typeof value === 'boolean' || value instanceof Date;
}

/** Selects `columns` as expressions. @param columns the result of {@link StoredValues.lookUp} for this statement */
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
