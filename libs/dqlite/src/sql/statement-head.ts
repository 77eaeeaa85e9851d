/** Finds what a statement does, and to which object. */
import type { StatementText } from './split-statements.js';
import { isPunctuation, spelledName, type Token } from './sql-tokens.js';

export interface StatementHead {
  /** The first word. After WITH, the first word after the last common table expression. Empty if there is none. */
  readonly verb: string;
  /** The words from the verb up to the target, such as `INSERT OR IGNORE INTO`. Absent if the statement cannot write. */
  readonly action?: string;
  /** The table of a write, or the object of a schema statement or a pragma. */
  readonly target?: StatementTarget;
}

export interface StatementTarget {
  /** As written, without quotes. */
  readonly name: string;
  /** The database before the name, such as `temp`. */
  readonly schema?: string;
  readonly token: Token;
}

const MAIN_VERB = /^(?:SELECT|VALUES|INSERT|REPLACE|UPDATE|DELETE)$/;
const ACTION =
  /^(?:(?:INSERT(?: OR \w+)?|REPLACE) INTO|UPDATE(?: OR \w+)?|DELETE FROM|(?:CREATE(?: TEMP| TEMPORARY| UNIQUE| VIRTUAL)?|ALTER|DROP) (?:TABLE|INDEX|VIEW|TRIGGER)(?: IF(?: NOT)? EXISTS)?|PRAGMA|ANALYZE|REINDEX)(?= |$)/;
/** As in `CREATE UNIQUE INDEX IF NOT EXISTS`. */
const MAX_ACTION_WORDS = 6;

/** Never throws. */
export function statementHead(statement: StatementText): StatementHead {
  const { tokens } = statement;
  const start = verbIndex(tokens);
  if (tokens[start]?.kind !== 'word') return { verb: '' };
  const verb = tokens[start].text;
  const words = tokens
    .slice(start, start + MAX_ACTION_WORDS)
    .map(({ kind, text }) => (kind === 'word' ? text : '?'));
  const action = ACTION.exec(words.join(' '))?.[0];
  if (action === undefined) return { verb };
  const target = targetAt(statement, start + action.split(' ').length);
  return target === undefined ? { verb, action } : { verb, action, target };
}

/** A common table expression can be named like a verb, but only a verb follows a closing parenthesis. */
function verbIndex(tokens: readonly Token[]): number {
  if (tokens[0]?.text !== 'WITH') return 0;
  let depth = 0;
  return tokens.findIndex((token, at) => {
    depth += Number(isPunctuation(token, '(')) - Number(isPunctuation(token, ')'));
    if (depth > 0 || token.kind !== 'word') return false;
    return isPunctuation(tokens[at - 1], ')') && MAIN_VERB.test(token.text);
  });
}

function targetAt({ sql, tokens }: StatementText, at: number): StatementTarget | undefined {
  const [first, dot, second] = tokens.slice(at, at + 3);
  const token = isPunctuation(dot, '.') ? second : first;
  if (first === undefined || token === undefined) return undefined;
  if (token.kind !== 'word' && token.kind !== 'quoted' && token.kind !== 'string') return undefined;
  // The offsets refer to the script that the statement is a part of.
  const nameOf = (it: Token): string => spelledName(it, sql, tokens[0]?.start);
  return { name: nameOf(token), token, ...(token !== first && { schema: nameOf(first) }) };
}

export interface Pragma {
  /** In upper case. */
  readonly name: string;
  /** As written, with spaces between its tokens. SQLite treats `= value` and `(value)` alike. */
  readonly argument: string | undefined;
}

/** @param tokens the tokens of a statement that starts with PRAGMA */
export function pragmaOf(tokens: readonly Token[]): Pragma {
  const [name, opening, ...rest] = tokens.slice(isPunctuation(tokens[2], '.') ? 3 : 1);
  const hasArgument = isPunctuation(opening, '=') || isPunctuation(opening, '(');
  return {
    name: (name?.text ?? '').toUpperCase(),
    argument: hasArgument ? rest.map((token) => token.text).join(' ') : undefined,
  };
}
