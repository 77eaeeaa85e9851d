/** Finds what a statement reads of its connection's last write, and what it contributes to it. */
import { isPunctuation, isWord, type Token } from './sql-tokens.js';

const FUNCTIONS = ['last_insert_rowid', 'changes', 'total_changes'] as const;
const FUNCTION_NAME = new RegExp(`^(?:${FUNCTIONS.join('|')})$`, 'i');

export type LastWriteFunction = (typeof FUNCTIONS)[number];

/** An upsert may update a row instead of adding one. */
export type InsertKind = 'plain' | 'upsert';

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
  const updates = tokens.some(
    (token, at) => isWord(token, 'DO') && isWord(tokens[at + 1], 'UPDATE'),
  );
  return updates ? 'upsert' : 'plain';
}
