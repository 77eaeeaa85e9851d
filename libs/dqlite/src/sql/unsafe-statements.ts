/**
 * Statements that corrupt or crash a dqlite server, or only appear to work. The client never sends them
 * (dqlite-protocol.md, rule 5).
 */
import { pragmaOf } from './pragma.js';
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

/** Returns the parameters of a STATEMENT_REFUSED error if the statement is unsafe, and otherwise undefined. */
export function findUnsafe(
  tokens: readonly Token[],
): { statement: string; reason: string } | undefined {
  const inner = withoutExplain(tokens);
  const verb = inner[0];
  if (isWord(verb, 'VACUUM')) return { statement: 'VACUUM', reason: BREAKS_SNAPSHOTS };
  if (isWord(verb, 'ATTACH')) return { statement: 'ATTACH', reason: CRASHES_SERVER };
  if (isWord(verb, 'DETACH')) {
    return { statement: 'DETACH', reason: 'a connection has one database' };
  }
  return isWord(verb, 'PRAGMA') ? findUnsafePragma(inner) : undefined;
}

function findUnsafePragma(
  tokens: readonly Token[],
): { statement: string; reason: string } | undefined {
  const { name, argument } = pragmaOf(tokens);
  const statement = `PRAGMA ${name.toLowerCase()}`;
  if (name === 'WAL_CHECKPOINT') return { statement, reason: CRASHES_SERVER };
  if (name === 'DELETE_DATABASE') {
    return { statement, reason: 'it would delete the database on all members' };
  }
  if (argument === undefined) return undefined;
  if (name === 'CACHE_SPILL' && !OFF.test(argument)) {
    return { statement, reason: 'large transactions fail when pages spill' };
  }
  const reason = UNSAFE_SETTERS.get(name);
  return reason === undefined ? undefined : { statement: `${statement} with a value`, reason };
}

/** Some pragmas act while they are compiled, so EXPLAIN does not make them harmless. */
function withoutExplain(tokens: readonly Token[]): readonly Token[] {
  if (!isWord(tokens[0], 'EXPLAIN')) return tokens;
  return isWord(tokens[1], 'QUERY') ? tokens.slice(3) : tokens.slice(1);
}
