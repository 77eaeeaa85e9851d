/** Finds the parameter placeholders in a statement, and numbers them as SQLite does. */
import { parameterNumber } from '../../client/sql/numbered-parameters.js';
import { tokens } from '../../client/sql/sql-tokens.js';

/** The position of a placeholder, and the zero-based index of the parameter that SQLite binds to it. */
export interface Placeholder {
  readonly start: number;
  readonly end: number;
  readonly index: number;
}

/**
 * The placeholders in order of appearance. `?` is one more than the largest number so far, `?7` or `$7` is the seventh
 * parameter, and a name gets a new number when it first appears.
 */
export function findPlaceholders(sql: string): Placeholder[] {
  const found: Placeholder[] = [];
  const names = new Map<string, number>();
  let largest = 0;
  for (const { kind, text, start, end } of tokens(sql)) {
    if (kind !== 'parameter') continue;
    const number =
      text === '?' ? largest + 1 : (parameterNumber(text) ?? names.get(text) ?? largest + 1);
    names.set(text, number);
    largest = Math.max(largest, number);
    found.push({ start, end, index: number - 1 });
  }
  return found;
}
