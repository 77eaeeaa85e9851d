/** Classifies a statement: everything that the client must know about it before sending it. */
import { LRUCache } from 'lru-cache';
import { DqliteError } from '../errors/index.js';
import {
  type InsertKind,
  insertKind,
  type LastWriteFunction,
  lastWriteFunctions,
} from './last-write-use.js';
import { findPlaceholders, withSqliteNumbering } from './numbered-parameters.js';
import { pragmaOf } from './pragma.js';
import { withStrictNames } from './quoted-names.js';
import { splitStatements, type StatementText } from './split-statements.js';
import { outsideParentheses } from './sql-lists.js';
import { isPunctuation, isWord, type Token } from './sql-tokens.js';
import { statementHead } from './statement-head.js';
import { findUnsafe } from './unsafe-statements.js';

export type StatementKind =
  | 'read'
  | 'write'
  | 'begin'
  | 'commit'
  | 'rollback'
  | 'savepoint'
  | 'ddl'
  | 'pragma';

/** A classified statement. */
export interface Statement {
  /** Without the final semicolon and the comments around it, and with `?n` in place of `$n`. */
  readonly sql: string;
  /** The text that the database receives. In a read or a write, names that could be read as strings are in backticks. */
  readonly sentSql: string;
  readonly kind: StatementKind;
  /** Whether it has a RETURNING clause. */
  readonly returning: boolean;
  /** Whether it returns rows, and must therefore be sent as a query. */
  readonly useQuery: boolean;
  /** Whether it takes the database's write lock (or, as COMMIT, makes writes durable). */
  readonly writes: boolean;
  /**
   * Whether it both writes and returns rows, which is safe in dqlite only inside a transaction (dqlite-protocol.md,
   * rule 4).
   */
  readonly needsTransaction: boolean;
  /** Whether it leaves state on its connection, such as a setting or a temporary table. */
  readonly taints: boolean;
  /** Whether its columns depend on the schema (`*`). */
  readonly followsSchema: boolean;
  /** Whether it has `*`, and SQLite may reject it instead of recompiling it if the connection's schema is outdated. */
  readonly needsCurrentSchema: boolean;
  /** Whether a prepared form stays valid on every server when another client changes the schema. */
  readonly preparable: boolean;
  /** Whether it writes to `sqlite_schema` directly. */
  readonly editsSchema: boolean;
  /** The functions that it calls whose result comes from the connection's last write. */
  readonly readsLastWrite: readonly LastWriteFunction[];
  /** Undefined unless it is an INSERT or a REPLACE. */
  readonly insert: InsertKind | undefined;
  /** Whether it has the conflict policy REPLACE, which also applies to the writes of its triggers. */
  readonly replaces: boolean;
  /** The number of parameters that it expects. */
  readonly parameterCount: number;
  readonly beginMode?: 'deferred' | 'immediate' | 'exclusive';
  readonly savepoint?: { readonly action: 'open' | 'release' | 'rollback'; readonly name: string };
  /** Such as `INSERT`, also after WITH. */
  readonly verb: string;
  /** The table of a write, or the object of a schema statement or a pragma. */
  readonly target: { readonly name: string; readonly schema?: string } | undefined;
}

const READ_VERBS = new Set(['SELECT', 'VALUES', 'EXPLAIN']);
const WRITE_VERBS = new Set(['INSERT', 'REPLACE', 'UPDATE', 'DELETE']);
const SCHEMA_VERBS = new Set(['CREATE', 'ALTER', 'DROP', 'ANALYZE', 'REINDEX']);
const SCHEMA_TABLE = /^sqlite_(?:master|schema)$/i;
const COLUMN_LIST_KEYWORDS = new Set(['SELECT', 'DISTINCT', 'ALL', 'RETURNING']);
const COLUMN_MATCHING_KEYWORDS = new Set(['UNION', 'INTERSECT', 'EXCEPT', 'USING']);

/** Pragmas that return rows even when they set a value. */
const ROW_RETURNING_SETTERS = new Set([
  'ANALYSIS_LIMIT',
  'HARD_HEAP_LIMIT',
  'JOURNAL_SIZE_LIMIT',
  'MAX_PAGE_COUNT',
  'MMAP_SIZE',
  'SECURE_DELETE',
  'SOFT_HEAP_LIMIT',
  'THREADS',
]);
/** Pragmas with `(argument)` that only read. */
const READING_CALLS = new Set([
  'FOREIGN_KEY_CHECK',
  'FOREIGN_KEY_LIST',
  'INDEX_INFO',
  'INDEX_LIST',
  'INDEX_XINFO',
  'INTEGRITY_CHECK',
  'QUICK_CHECK',
  'TABLE_INFO',
  'TABLE_LIST',
  'TABLE_XINFO',
]);
/** Pragmas that write to the database and return rows. */
const WRITING_PRAGMAS = new Set(['OPTIMIZE', 'INCREMENTAL_VACUUM']);
/** Pragmas whose setters change the database file, not the connection. */
const PERSISTENT_SETTERS = new Set(['USER_VERSION', 'APPLICATION_ID', 'SCHEMA_VERSION']);

/** Limits of the classification cache: the number of entries, and the total length of their SQL. */
const CACHE_ENTRIES = 1000;
const CACHE_CHARACTERS = 8_000_000;
const cache = new LRUCache<string, readonly Statement[]>({
  max: CACHE_ENTRIES,
  maxSize: CACHE_CHARACTERS,
});

/**
 * Classifies the only statement in `sql`.
 *
 * @throws DqliteError STATEMENT_REFUSED if the statement is unsafe on dqlite, or if there is not exactly one
 */
export function classify(sql: string): Statement {
  const statements = classifyAll(sql);
  const [only] = statements;
  if (only === undefined || statements.length > 1) {
    throw new DqliteError('STATEMENT_REFUSED', {
      statement:
        only === undefined ? 'An empty string' : `A string of ${statements.length} statements`,
      reason: 'exactly one statement is expected here; dqlite would ignore the others',
    });
  }
  return only;
}

/**
 * Classifies every statement in `sql`. The result is cached, because the public interfaces between the layers take
 * strings, and tokenizing a large INSERT takes milliseconds.
 *
 * @throws DqliteError STATEMENT_REFUSED if one of the statements is unsafe on dqlite
 */
export function classifyAll(sql: string): readonly Statement[] {
  const cached = cache.get(sql);
  if (cached !== undefined) return cached;
  if (sql.includes('\0')) {
    throw new DqliteError('STATEMENT_REFUSED', {
      statement: 'A statement with a NUL character',
      reason: 'dqlite would ignore everything after it',
    });
  }
  const statements = splitStatements(sql).map(describe);
  // Do not cache a script. It is classified only once, and may have as many statements as a dump has rows.
  if (statements.length === 1) cache.set(sql, statements, { size: sql.length });
  return statements;
}

function describe({ sql, tokens }: StatementText): Statement {
  const unsafe = findUnsafe(tokens);
  if (unsafe !== undefined) throw new DqliteError('STATEMENT_REFUSED', unsafe);
  const { verb, action = '', target } = statementHead({ sql, tokens });
  const followsSchema = tokens.some((_, i) => isStar(tokens, i));
  const usesRows = READ_VERBS.has(verb) || WRITE_VERBS.has(verb);
  const numbered = withSqliteNumbering(sql);
  const strict = usesRows ? withStrictNames({ sql, tokens }) : sql;
  const base: Statement = {
    verb,
    target,
    sql: numbered,
    sentSql: strict === sql ? numbered : withSqliteNumbering(strict),
    kind: 'write',
    returning: false,
    useQuery: false,
    writes: true,
    needsTransaction: false,
    taints: false,
    followsSchema,
    needsCurrentSchema: followsSchema && !compilesWithAnyColumns(verb, tokens),
    preparable: false,
    editsSchema: WRITE_VERBS.has(verb) && SCHEMA_TABLE.test(target?.name ?? ''),
    readsLastWrite: usesRows && verb !== 'EXPLAIN' ? lastWriteFunctions(tokens) : [],
    insert: insertKind(verb, tokens),
    replaces: action.includes('REPLACE'),
    parameterCount: findPlaceholders(tokens).reduce(
      (most, { index }) => Math.max(most, index + 1),
      0,
    ),
  };
  if (READ_VERBS.has(verb)) {
    const preparable = verb !== 'EXPLAIN' && !followsSchema;
    return { ...base, kind: 'read', useQuery: true, writes: false, preparable };
  }
  if (WRITE_VERBS.has(verb)) {
    const returning = tokens.some((token) => isWord(token, 'RETURNING'));
    const preparable = !followsSchema;
    return { ...base, returning, useQuery: returning, needsTransaction: returning, preparable };
  }
  if (SCHEMA_VERBS.has(verb)) {
    return { ...base, kind: 'ddl', taints: isAboutTempSchema(tokens) };
  }
  if (verb === 'PRAGMA') return describePragma(base, tokens);
  return describeTransactionControl(base, tokens);
}

function describeTransactionControl(base: Statement, tokens: readonly Token[]): Statement {
  const { verb } = base;
  switch (verb) {
    case 'BEGIN': {
      const mode = tokens[1];
      const immediate = isWord(mode, 'IMMEDIATE');
      const exclusive = isWord(mode, 'EXCLUSIVE');
      const beginMode = immediate ? 'immediate' : exclusive ? 'exclusive' : 'deferred';
      return { ...base, kind: 'begin', writes: immediate || exclusive, beginMode };
    }
    case 'COMMIT':
    case 'END':
      return { ...base, kind: 'commit' };
    case 'ROLLBACK': {
      const to = tokens.findIndex((token) => isWord(token, 'TO'));
      if (to === -1) return { ...base, kind: 'rollback', writes: false };
      const name = savepointName(tokens.slice(to + 1));
      return { ...base, kind: 'savepoint', writes: false, savepoint: { action: 'rollback', name } };
    }
    case 'SAVEPOINT':
    case 'RELEASE': {
      const action = verb === 'SAVEPOINT' ? 'open' : 'release';
      const name = savepointName(tokens.slice(1));
      return { ...base, kind: 'savepoint', writes: false, savepoint: { action, name } };
    }
    default:
      // Unrecognized SQL. The server reports the error.
      return base;
  }
}

function describePragma(base: Statement, tokens: readonly Token[]): Statement {
  const { name, argument } = pragmaOf(tokens);
  const reads = argument === 'none' || (argument === 'call' && READING_CALLS.has(name));
  const writesDatabase = WRITING_PRAGMAS.has(name);
  return {
    ...base,
    kind: 'pragma',
    useQuery: reads || writesDatabase || ROW_RETURNING_SETTERS.has(name),
    writes: writesDatabase || (!reads && PERSISTENT_SETTERS.has(name)),
    needsTransaction: writesDatabase,
    taints: !reads && !PERSISTENT_SETTERS.has(name) && !writesDatabase,
  };
}

/** Whether a DDL statement has TEMP after its verb, or names an object in the `temp` schema. */
function isAboutTempSchema(tokens: readonly Token[]): boolean {
  return tokens.some(
    (token, i) => isTemporary(token) && (i === 1 || isPunctuation(tokens[i + 1], '.')),
  );
}

/** Matches the keyword and the name. SQLite also accepts the name in single quotes. */
function isTemporary({ kind, text }: Token): boolean {
  if (kind !== 'word' && kind !== 'quoted' && kind !== 'string') return false;
  return /^'?temp(?:orary)?'?$/i.test(text);
}

/** Whether the token is a `*` that selects columns. A multiplication must not match, or it would not be batched. */
function isStar(tokens: readonly Token[], i: number): boolean {
  return isPunctuation(tokens[i], '*') && precedesColumn(tokens[i - 1]);
}

/**
 * Whether the columns of `*` only form the result. SQLite reloads its schema if it cannot resolve a name, but not if
 * the columns do not fit an INSERT, an outer query, a compound, a USING clause or a position such as `ORDER BY 3`.
 */
function compilesWithAnyColumns(verb: string, tokens: readonly Token[]): boolean {
  if (verb !== 'SELECT' && verb !== 'UPDATE' && verb !== 'DELETE') return false;
  const outermost = new Set(outsideParentheses(tokens));
  const by = tokens.findIndex((token) => isWord(token, 'BY'));
  return tokens.every((token, i) => {
    if (token.kind === 'word') return !COLUMN_MATCHING_KEYWORDS.has(token.text);
    if (token.kind !== 'number') return !isStar(tokens, i) || outermost.has(token);
    return by === -1 || i < by || isWord(tokens[i - 1], 'LIMIT') || isWord(tokens[i - 1], 'OFFSET');
  });
}

function precedesColumn(token: Token | undefined): boolean {
  if (token?.kind === 'word') return COLUMN_LIST_KEYWORDS.has(token.text);
  return isPunctuation(token, ',') || isPunctuation(token, '.');
}

function savepointName(tokens: readonly Token[]): string {
  const at = isWord(tokens[0], 'SAVEPOINT') && tokens.length > 1 ? 1 : 0;
  return (tokens[at]?.text ?? '').toUpperCase();
}
