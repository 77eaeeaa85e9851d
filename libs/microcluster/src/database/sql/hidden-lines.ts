/** Finds lines of an operator's SQL that SQLite would silently skip. */
import { sqlTokens } from '@microcluster/dqlite/internal';
import { InvalidValueError } from '../../errors/invalid-value-error.js';

/**
 * @throws InvalidValueError if a line comment ends with a lone carriage return. SQLite would treat the following lines
 * as part of the comment.
 */
export function rejectHiddenLines(text: string): void {
  if (!hidesLines(text)) return;
  throw new InvalidValueError(
    'the SQL has carriage returns (CR) as line endings, so a comment hides the lines after it. Save it with ' +
      'Unix line endings',
  );
}

const LONE_CR = /\r[^\r\n]/;

/** Whether a line comment continues past a lone carriage return. Comments are in the gaps between tokens. */
function hidesLines(text: string): boolean {
  if (!LONE_CR.test(text)) return false;
  const hides = (from: number, to: number): boolean =>
    (text.slice(from, to).match(/--[^\n]*/g) ?? []).some((comment) => LONE_CR.test(comment));
  let end = 0;
  for (const token of sqlTokens(text)) {
    if (hides(end, token.start)) return true;
    ({ end } = token);
  }
  return hides(end, text.length);
}
