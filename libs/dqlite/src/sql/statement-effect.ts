/**
 * The only classifier of statements: whether one reads, writes, returns rows or controls a transaction. `classify()` adds
 * what the client needs to send it.
 */
import { pragmaOf, statementHead, type StatementHead } from './statement-head.js';
import type { StatementText } from './split-statements.js';
import { isPunctuation, isWord, type Token } from './sql-tokens.js';

export type StatementKind =
  | 'read'
  | 'write'
  | 'begin'
  | 'commit'
  | 'rollback'
  | 'savepoint'
  | 'ddl'
  | 'pragma';

export interface StatementEffect extends StatementHead {
  readonly kind: StatementKind;
  /** Whether it has a RETURNING clause. */
  readonly returning: boolean;
  /** Whether it may return rows, and must therefore be sent as a query. */
  readonly useQuery: boolean;
  /** Whether it takes the database's write lock (or, as COMMIT, makes writes durable). */
  readonly writes: boolean;
  /** Whether it leaves state on its connection, such as a setting or a temporary table. */
  readonly taints: boolean;
  readonly beginMode?: 'deferred' | 'immediate' | 'exclusive';
  readonly savepoint?: { readonly action: 'open' | 'release' | 'rollback'; readonly name: string };
}

export const WRITE_VERBS: ReadonlySet<string> = new Set(['INSERT', 'REPLACE', 'UPDATE', 'DELETE']);
const READ_VERBS = new Set(['SELECT', 'VALUES', 'EXPLAIN']);
const SCHEMA_VERBS = new Set(['CREATE', 'ALTER', 'DROP', 'ANALYZE', 'REINDEX']);

/** Pragmas that only read, even with an argument. */
const READING_PRAGMAS =
  /^(?:\w+_(?:LIST|X?INFO)|(?:FOREIGN_KEY|INTEGRITY|QUICK)_CHECK|(?:FREELIST|PAGE)_COUNT|COMPILE_OPTIONS|DATA_VERSION)$/;
/** Pragmas that return rows even when they set a value. */
const ROW_RETURNING_SETTERS = /^(?:\w+_LIMIT|MAX_PAGE_COUNT|MMAP_SIZE|SECURE_DELETE|THREADS)$/;
/** Pragmas that write to the database and return rows. */
const WRITING_PRAGMAS = new Set(['OPTIMIZE', 'INCREMENTAL_VACUUM']);
/** Pragmas whose setters change the database file, not the connection. */
const PERSISTENT_SETTERS = new Set(['USER_VERSION', 'APPLICATION_ID', 'SCHEMA_VERSION']);

/** Never throws or caches, so it accepts untrusted and incomplete SQL. A statement that it does not know is a write. */
export function statementEffect(statement: StatementText): StatementEffect {
  const head = statementHead(statement);
  const write = {
    kind: 'write',
    returning: false,
    useQuery: false,
    writes: true,
    taints: false,
  } as const;
  return { ...head, ...write, ...differenceFromWrite(head.verb, statement.tokens) };
}

function differenceFromWrite(verb: string, tokens: readonly Token[]): Partial<StatementEffect> {
  if (READ_VERBS.has(verb)) return { kind: 'read', useQuery: true, writes: false };
  if (WRITE_VERBS.has(verb)) {
    const returning = tokens.some((token) => isWord(token, 'RETURNING'));
    return { returning, useQuery: returning };
  }
  if (SCHEMA_VERBS.has(verb)) return { kind: 'ddl', taints: isAboutTempSchema(tokens) };
  switch (verb) {
    case 'PRAGMA':
      return pragmaEffect(tokens);
    case 'BEGIN': {
      const immediate = isWord(tokens[1], 'IMMEDIATE');
      const exclusive = isWord(tokens[1], 'EXCLUSIVE');
      const beginMode = immediate ? 'immediate' : exclusive ? 'exclusive' : 'deferred';
      return { kind: 'begin', writes: immediate || exclusive, beginMode };
    }
    case 'COMMIT':
    case 'END':
      return { kind: 'commit' };
    case 'ROLLBACK': {
      const to = tokens.findIndex((token) => isWord(token, 'TO'));
      if (to === -1) return { kind: 'rollback', writes: false };
      return savepointEffect('rollback', tokens.slice(to + 1));
    }
    case 'SAVEPOINT':
    case 'RELEASE':
      return savepointEffect(verb === 'SAVEPOINT' ? 'open' : 'release', tokens.slice(1));
    default:
      return {};
  }
}

function pragmaEffect(tokens: readonly Token[]): Partial<StatementEffect> {
  const { name, argument } = pragmaOf(tokens);
  if (WRITING_PRAGMAS.has(name)) return { kind: 'pragma', useQuery: true };
  if (argument === undefined || READING_PRAGMAS.test(name))
    return { kind: 'pragma', useQuery: true, writes: false };
  const writes = PERSISTENT_SETTERS.has(name);
  return { kind: 'pragma', useQuery: ROW_RETURNING_SETTERS.test(name), writes, taints: !writes };
}

function savepointEffect(
  action: 'open' | 'release' | 'rollback',
  tokens: readonly Token[],
): Partial<StatementEffect> {
  const at = isWord(tokens[0], 'SAVEPOINT') && tokens.length > 1 ? 1 : 0;
  const name = (tokens[at]?.text ?? '').toUpperCase();
  return { kind: 'savepoint', writes: false, savepoint: { action, name } };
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
