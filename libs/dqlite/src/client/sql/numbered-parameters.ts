/**
 * PostgreSQL's placeholders. SQLite reads `$2` as a name, and numbers names in order of appearance, so it would bind
 * the wrong value. Its own spelling of the second parameter is `?2`.
 */
import { tokens } from './sql-tokens.js';

/** SQLite reads the cast in `$1::int` as part of the name. */
const NUMBERED = /^[?$](\d+)(?:$|::)/;

/** The number in `?2` or `$2`, or undefined for any other placeholder. */
export function parameterNumber(placeholder: string): number | undefined {
  const digits = NUMBERED.exec(placeholder)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Replaces each `$n` with `?n`. */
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
