/** Finds out which statements need `preserveStoredValues()`, and whether that knowledge is still current. */
import { isDqliteError } from '../errors/index.js';
import { BoundStatement } from '../sql/rewrites/bound-statement.js';
import { columnAliases } from '../sql/rewrites/column-names.js';
import type { StoredColumns } from '../sql/rewrites/stored-values.js';
import { quoteAlways } from '../sql/sql-names.js';
import type { SqlValue } from '../values.js';
import type { SqlResult } from './engine.js';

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
/** Cache limits. Statements that recur are short, and there are few of them. */
const MAX_CACHE_ENTRIES = 1000;
const MAX_CACHED_LENGTH = 8192;

/** The cached lookups for one version of the schema. */
interface SchemaCache {
  /** The result of {@link SCHEMA_VERSION}; undefined until a statement with `*` runs. */
  readonly version?: number;
  /** The result of {@link CONVERTED_TABLES} in lower case; undefined until the first read. */
  tables?: readonly string[];
  /** The result of each lookup, by SQL. `null` means that the statement needs no rewrite. */
  readonly columns: Map<string, StoredColumns | null>;
}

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
