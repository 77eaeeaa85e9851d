/** Describes statements by OpenTelemetry's semantic conventions for databases, without any of their values. Pure. */
import type { Attributes } from '@opentelemetry/api';
import { isPunctuation, isWord, tokens, type Token } from '../sql/sql-tokens.js';
import { statementHead } from '../sql/statement-head.js';

/** Both engines run SQLite. */
const SYSTEM = 'sqlite';
const MAX_TEXT_LENGTH = 4_096;
/** The tokens that a value, or a list of values, follows. */
const BEFORE_VALUE = new Set(['=', '<', '>', '|', 'LIKE', 'GLOB', 'IN', 'VALUES']);

/** The summary is also the name of the span. */
export type OperationAttributes = Attributes & { readonly 'db.query.summary': string };

export function operationAttributes(operation: string, table?: string): OperationAttributes {
  if (operation === '') return { 'db.system.name': SYSTEM, 'db.query.summary': SYSTEM };
  return {
    'db.system.name': SYSTEM,
    'db.operation.name': operation,
    'db.query.summary': table === undefined ? operation : `${operation} ${table}`,
  };
}

/** @param statements one statement, or those of a batch */
export function statementAttributes(statements: readonly string[]): OperationAttributes {
  const parsed = [...new Set(statements)].map(parse);
  const verb = common(parsed.map((it) => it.verb));
  const table = verb ? common(parsed.map((it) => it.table)) : undefined;
  const texts = parsed.map((it) => it.text);
  const text = (common(texts) ?? texts.join('; ')).slice(0, MAX_TEXT_LENGTH);
  const isBatch = statements.length > 1;
  return {
    ...operationAttributes([isBatch && 'BATCH', verb].filter(Boolean).join(' '), table),
    'db.query.text': text,
    ...(isBatch && { 'db.operation.batch.size': statements.length }),
  };
}

function common<T>(values: readonly T[]): T | undefined {
  return values.every((value) => value === values[0]) ? values[0] : undefined;
}

function parse(sql: string): { verb: string; table: string | undefined; text: string } {
  const all = [...tokens(sql)];
  const start = all[0]?.start ?? 0;
  const { verb, target } = statementHead({ sql: sql.slice(start), tokens: all });
  return { verb, table: target?.name ?? firstTable(sql, all), text: sanitize(sql, all) };
}

/** The table after the first FROM outside parentheses. */
function firstTable(sql: string, all: readonly Token[]): string | undefined {
  let depth = 0;
  const from = all.findIndex((token, at) => {
    depth += Number(isPunctuation(token, '(')) - Number(isPunctuation(token, ')'));
    return depth === 0 && isWord(token, 'FROM') && !isWord(all[at - 1], 'DISTINCT');
  });
  const name = from === -1 ? undefined : all[from + (isPunctuation(all[from + 2], '.') ? 3 : 1)];
  if (name?.kind === 'word') return sql.slice(name.start, name.end);
  return name?.kind === 'quoted' ? name.text : undefined;
}

/**
 * Replaces each literal with `?`, and drops comments. A caller may have written a string in double quotes, so such a name
 * counts as a literal where a value is likely.
 */
function sanitize(sql: string, all: readonly Token[]): string {
  let text = '';
  let expectsValue = false;
  for (const [at, token] of all.entries()) {
    // A word directly after a string is the rest of a value whose quote was not escaped.
    const isInValue = all[at - 1]?.kind === 'string' && all[at - 1]?.end === token.start;
    if (text.length >= MAX_TEXT_LENGTH || (isInValue && token.kind === 'word')) break;
    const isName = ['.', '='].some((it) => isPunctuation(all[at + 1], it));
    const mayBeString = expectsValue && sql[token.start] === '"' && !isName;
    if (token.start > (all[at - 1]?.end ?? Infinity)) text += ' ';
    text += isLiteral(token) || mayBeString ? '?' : sql.slice(token.start, token.end);
    if (BEFORE_VALUE.has(token.text)) expectsValue = true;
    else if (isPunctuation(token, '.') || (token.kind === 'word' && !isConstant(token)))
      expectsValue = false;
  }
  return text;
}

function isLiteral(token: Token): boolean {
  const { kind } = token;
  return kind === 'string' || kind === 'number' || isWord(token, 'TRUE') || isWord(token, 'FALSE');
}

function isConstant(token: Token): boolean {
  return isLiteral(token) || isWord(token, 'NULL');
}
