/** Finds what a statement reads of its connection's last write, and what it contributes to it. */
import { isPunctuation, isWord, type Token } from './sql-tokens.js';
import { outsideParentheses } from './sql-lists.js';

const FUNCTIONS = ['last_insert_rowid', 'changes', 'total_changes'] as const;
const FUNCTION_NAME = new RegExp(`^(?:${FUNCTIONS.join('|')})$`, 'i');

export type LastWriteFunction = (typeof FUNCTIONS)[number];

/**
 * - `certain`: adds a row or fails, unless its table ignores it.
 * - `optional`: may add no row, and then changes none.
 * - `upsert`: may update a row instead.
 */
export type InsertKind = 'certain' | 'optional' | 'upsert';

/** The functions of the last write on which the result of a read or a write depends. */
export function lastWriteFunctions(tokens: readonly Token[]): LastWriteFunction[] {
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
export function insertKind(verb: string, tokens: readonly Token[]): InsertKind | undefined {
  if (verb !== 'INSERT' && verb !== 'REPLACE') return undefined;
  const outer = outsideParentheses(tokens);
  const has = (first: string, second: string): boolean =>
    outer.some((token, at) => isWord(token, first) && isWord(outer[at + 1], second));
  if (has('DO', 'UPDATE')) return 'upsert';
  const isOptional =
    has('OR', 'IGNORE') || has('DO', 'NOTHING') || outer.some((token) => isWord(token, 'SELECT'));
  return isOptional ? 'optional' : 'certain';
}
