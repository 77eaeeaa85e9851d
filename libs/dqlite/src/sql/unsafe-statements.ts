/**
 * Statements that corrupt or crash a dqlite server, or only appear to work. The client never sends them
 * (dqlite-protocol.md, rule 5).
 */
import { DqliteError } from '../errors/index.js';
import { pragmaOf } from './statement-head.js';
import { isWord, type Token } from './sql-tokens.js';

const BREAKS_SNAPSHOTS =
  'on some engines, it would leave the data directory unable to start again; run "microctl database compact" instead';
const CRASHES_SERVER = 'it would stop the database server';
const NO_EFFECT = 'it has no effect on a replicated database';

/** Pragmas that are rejected when they set a value. */
const UNSAFE_SETTERS: ReadonlyMap<string, string> = new Map([
  ['JOURNAL_MODE', CRASHES_SERVER],
  ['PAGE_SIZE', CRASHES_SERVER],
  ['SYNCHRONOUS', CRASHES_SERVER],
  ['WAL_AUTOCHECKPOINT', CRASHES_SERVER],
  ['LOCKING_MODE', CRASHES_SERVER],
  ['BUSY_TIMEOUT', `${NO_EFFECT}; writers queue on the client instead`],
  ['AUTO_VACUUM', NO_EFFECT],
]);

/** The values of `cache_spill` that keep it off, as every connection requires (rule 3). */
const OFF = /^(?:0|off|no|false)\b/i;

/** @throws DqliteError STATEMENT_REFUSED if the statement is unsafe */
export function rejectUnsafe(tokens: readonly Token[]): void {
  const inner = withoutExplain(tokens);
  const verb = inner[0];
  if (isWord(verb, 'VACUUM')) refuse('VACUUM', BREAKS_SNAPSHOTS);
  if (isWord(verb, 'ATTACH')) refuse('ATTACH', CRASHES_SERVER);
  if (isWord(verb, 'DETACH')) refuse('DETACH', 'a connection has one database');
  if (!isWord(verb, 'PRAGMA')) return;
  const { name, argument } = pragmaOf(inner);
  const pragma = `PRAGMA ${name.toLowerCase()}`;
  if (name === 'WAL_CHECKPOINT') refuse(pragma, CRASHES_SERVER);
  if (name === 'DELETE_DATABASE') refuse(pragma, 'it would delete the database on all members');
  if (argument === undefined) return;
  if (name === 'CACHE_SPILL' && !OFF.test(argument)) {
    refuse(pragma, 'large transactions fail when pages spill');
  }
  const reason = UNSAFE_SETTERS.get(name);
  if (reason !== undefined) refuse(`${pragma} with a value`, reason);
}

export function refuse(statement: string, reason: string): never {
  throw new DqliteError('STATEMENT_REFUSED', { statement, reason });
}

/** Some pragmas act while they are compiled, so EXPLAIN does not make them harmless. */
function withoutExplain(tokens: readonly Token[]): readonly Token[] {
  if (!isWord(tokens[0], 'EXPLAIN')) return tokens;
  return isWord(tokens[1], 'QUERY') ? tokens.slice(3) : tokens.slice(1);
}
