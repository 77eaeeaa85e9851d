/** Numbers the placeholders of a statement as SQLite does, and converts those of PostgreSQL. */
import { tokens, type Token } from './sql-tokens.js';

/** The number of parameters that every build of SQLite binds in one statement. */
export const MAX_PARAMETERS = 32_766;

/** SQLite reads the cast in `$1::int` as part of the name. */
const NUMBERED = /^[?$](\d+)(?:$|::)/;

/** The number in `?2` or `$2`, or undefined for any other placeholder. */
export function parameterNumber(placeholder: string): number | undefined {
  const digits = NUMBERED.exec(placeholder)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/**
 * Replaces each `$n` with `?n`. SQLite reads `$2` as a name, and numbers names in order of appearance, so it would bind
 * the wrong value.
 */
export function withSqliteNumbering(sql: string): string {
  if (!/\$\d/.test(sql)) return sql;
  let result = '';
  let copied = 0;
  for (const { kind, text, start, end } of tokens(sql)) {
    const number = kind === 'parameter' ? parameterNumber(text) : undefined;
    if (number === undefined) continue;
    result += `${sql.slice(copied, start)}?${number}`;
    copied = end;
  }
  return result + sql.slice(copied);
}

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
export function findPlaceholders(sql: string | readonly Token[]): Placeholder[] {
  const found: Placeholder[] = [];
  const names = new Map<string, number>();
  let largest = 0;
  for (const { kind, text, start, end } of typeof sql === 'string' ? tokens(sql) : sql) {
    if (kind !== 'parameter') continue;
    const number =
      text === '?' ? largest + 1 : (parameterNumber(text) ?? names.get(text) ?? largest + 1);
    names.set(text, number);
    largest = Math.max(largest, number);
    found.push({ start, end, index: number - 1 });
  }
  return found;
}
