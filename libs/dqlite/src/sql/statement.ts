/** Classifies a statement: everything that the client must know about it before sending it. */
import { LRUCache } from 'lru-cache';
import { findPlaceholders, withSqliteNumbering } from './numbered-parameters.js';
import { withStrictNames } from './quoted-names.js';
import { splitStatements, type StatementText } from './split-statements.js';
import { outsideParentheses } from './sql-lists.js';
import { isPunctuation, isWord, type Token } from './sql-tokens.js';
import { statementEffect, type StatementEffect, WRITE_VERBS } from './statement-effect.js';
import { refuse, rejectUnsafe } from './unsafe-statements.js';

/** A classified statement. */
export interface Statement extends StatementEffect {
  /** Without the final semicolon and the comments around it, and with `?n` in place of `$n`. */
  readonly sql: string;
  /** The text that the database receives. In a read or a write, names that could be read as strings are in backticks. */
  readonly sentSql: string;
  /**
   * Whether it both writes and returns rows, which is safe in dqlite only inside a transaction (dqlite-protocol.md,
   * rule 4).
   */
  readonly needsTransaction: boolean;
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
}

const SCHEMA_TABLE = /^sqlite_(?:master|schema)$/i;
const COLUMN_LIST_KEYWORDS = new Set(['SELECT', 'DISTINCT', 'ALL', 'RETURNING']);
const COLUMN_MATCHING_KEYWORDS = new Set(['UNION', 'INTERSECT', 'EXCEPT', 'USING']);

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
    const given = only ? `A string of ${statements.length} statements` : 'An empty string';
    refuse(given, 'exactly one statement is expected here; dqlite would ignore the others');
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
    refuse('A statement with a NUL character', 'dqlite would ignore everything after it');
  }
  const statements = splitStatements(sql).map(describe);
  // Do not cache a script. It is classified only once, and may have as many statements as a dump has rows.
  if (statements.length === 1) cache.set(sql, statements, { size: sql.length });
  return statements;
}

function describe({ sql, tokens }: StatementText): Statement {
  rejectUnsafe(tokens);
  const effect = statementEffect({ sql, tokens });
  const { kind, verb, action = '', target } = effect;
  const followsSchema = tokens.some((_, i) => isStar(tokens, i));
  const usesRows = kind === 'read' || WRITE_VERBS.has(verb);
  const runs = usesRows && verb !== 'EXPLAIN';
  const numbered = withSqliteNumbering(sql);
  const strict = usesRows ? withStrictNames({ sql, tokens }) : sql;
  return {
    ...effect,
    sql: numbered,
    sentSql: strict === sql ? numbered : withSqliteNumbering(strict),
    needsTransaction: effect.writes && effect.useQuery,
    followsSchema,
    needsCurrentSchema: followsSchema && !compilesWithAnyColumns(verb, tokens),
    preparable: runs && !followsSchema,
    editsSchema: WRITE_VERBS.has(verb) && SCHEMA_TABLE.test(target?.name ?? ''),
    readsLastWrite: runs ? lastWriteFunctions(tokens) : [],
    insert: insertKind(verb, tokens),
    replaces: action.includes('REPLACE'),
    parameterCount: findPlaceholders(tokens).reduce(
      (most, { index }) => Math.max(most, index + 1),
      0,
    ),
  };
}

/** Whether the token is a `*` that selects columns. A multiplication must not match, or it would not be batched. */
function isStar(tokens: readonly Token[], i: number): boolean {
  if (!isPunctuation(tokens[i], '*')) return false;
  const previous = tokens[i - 1];
  if (previous?.kind === 'word') return COLUMN_LIST_KEYWORDS.has(previous.text);
  return isPunctuation(previous, ',') || isPunctuation(previous, '.');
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

const FUNCTIONS = ['last_insert_rowid', 'changes', 'total_changes'] as const;
const FUNCTION_NAME = new RegExp(`^(?:${FUNCTIONS.join('|')})$`, 'i');

export type LastWriteFunction = (typeof FUNCTIONS)[number];

/** An upsert may update a row instead of adding one. */
export type InsertKind = 'plain' | 'upsert';

/** The functions of the last write on which the result of a read or a write depends. */
function lastWriteFunctions(tokens: readonly Token[]): LastWriteFunction[] {
  // Such a query only asks for the names of its columns.
  if (isWord(tokens.at(-2), 'LIMIT') && tokens.at(-1)?.text === '0') return [];
  const calls = tokens.filter(
    ({ text }, at) =>
      isPunctuation(tokens[at + 2], ')') &&
      isPunctuation(tokens[at + 1], '(') &&
      FUNCTION_NAME.test(text),
  );
  return FUNCTIONS.filter((name) => calls.some(({ text }) => text.toLowerCase() === name));
}

/** @returns undefined unless the statement is an INSERT or a REPLACE */
function insertKind(verb: string, tokens: readonly Token[]): InsertKind | undefined {
  if (verb !== 'INSERT' && verb !== 'REPLACE') return undefined;
  const updates = tokens.some(
    (token, at) => isWord(token, 'DO') && isWord(tokens[at + 1], 'UPDATE'),
  );
  return updates ? 'upsert' : 'plain';
}
