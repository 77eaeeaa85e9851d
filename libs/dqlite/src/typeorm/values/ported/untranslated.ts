/** The errors for SQL that was written for PostgreSQL or MySQL, and that SQLite rejects or would misread. */
import { tokens } from '../../../sql/sql-tokens.js';
import { DqliteError } from '../../../errors/index.js';

export const NOT_TRANSLATED = "SQL is not translated, so write it in SQLite's dialect";

export function untranslated(what: string, reason: string): DqliteError {
  return new DqliteError('MISUSE', { what, reason: `${reason}. ${NOT_TRANSLATED}` });
}

/** @throws DqliteError `STATEMENT_REFUSED` for `value::type`, which SQLite reads as a parameter */
export function rejectCasts(sql: string): void {
  if (!sql.includes('::')) return;
  for (const { kind, text, start } of tokens(sql)) {
    const isParameter = kind === 'parameter' && text.includes('::');
    if (!isParameter && !(kind === 'punctuation' && sql.startsWith('::', start))) continue;
    const cast = isParameter ? text : /^::\s*\w*/.exec(sql.slice(start, start + 100))?.[0];
    const value = isParameter ? text.split('::')[0] : 'value';
    throw new DqliteError('STATEMENT_REFUSED', {
      statement: `The cast ${cast}`,
      reason: `remove it, or write CAST(${value} AS type) with a type of SQLite. ${NOT_TRANSLATED}`,
    });
  }
}
