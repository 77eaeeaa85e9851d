/** The statements of a text of SQL, and what running each takes (protocol.md, "SQL"). */
import {
  splitStatements as split,
  sqlTokens,
  type SqlToken,
  type StatementText,
} from '@microcluster/dqlite/internal';
import { InvalidValueError } from '../../errors/invalid-value-error.js';

/** One statement of a batch. */
export interface SqlStatement {
  /** Its text, without the semicolon and without comments before and after it. */
  readonly sql: string;
  /** Its first words in upper case, at most three: `CREATE TEMP TRIGGER`. */
  readonly opening: readonly string[];
  /** Whether it returns rows, judged by its text. */
  readonly returnsRows: boolean;
}

/**
 * Splits at semicolons outside of literals, quoted identifiers, comments and trigger bodies. Parts that
 * contain nothing but white space and comments are dropped.
 */
export function splitStatements(text: string): SqlStatement[] {
  return split(text).map(describeStatement);
}

export function describeStatement({ sql, tokens }: StatementText): SqlStatement {
  return { sql, opening: openingOf(tokens), returnsRows: returnsRows(tokens) };
}

/**
 * As {@link splitStatements}, for a text that somebody has written.
 *
 * @throws InvalidValueError as {@link refuseHiddenLines}
 */
export function writtenStatements(text: string): SqlStatement[] {
  refuseHiddenLines(text);
  return splitStatements(text);
}

/** @throws InvalidValueError when lines end as on old Macs: to SQLite, all that follows a comment belongs to it */
export function refuseHiddenLines(text: string): void {
  if (!hidesLines(text)) return;
  throw new InvalidValueError(
    'lines of the SQL end as on old Macs, so that a comment hides those after it; save it with the line ends of Unix',
  );
}

/** Whether a comment goes on after the end of a line. Comments are between the tokens. */
function hidesLines(text: string): boolean {
  if (!/\r[^\r\n]/.test(text)) return false;
  const hides = (from: number, to: number) => /--[^\n]*\r[^\r\n]/.test(text.slice(from, to));
  let end = 0;
  for (const token of sqlTokens(text)) {
    if (hides(end, token.start)) return true;
    ({ end } = token);
  }
  return hides(end, text.length);
}

function openingOf(tokens: readonly SqlToken[]): string[] {
  const first = tokens.slice(0, 3);
  const end = first.findIndex(({ kind }) => kind !== 'word');
  return (end === -1 ? first : first.slice(0, end)).map(({ text }) => text);
}

const READING = new Set(['SELECT', 'VALUES', 'EXPLAIN', 'PRAGMA']);
const WRITING = new Set(['INSERT', 'REPLACE', 'UPDATE', 'DELETE']);

function returnsRows(tokens: readonly SqlToken[]): boolean {
  const outer = outermostWords(tokens);
  const verb =
    outer[0] === 'WITH' ? outer.find((word) => READING.has(word) || WRITING.has(word)) : outer[0];
  if (verb === undefined) return false;
  return READING.has(verb) || (WRITING.has(verb) && outer.includes('RETURNING'));
}

function outermostWords(tokens: readonly SqlToken[]): string[] {
  const words: string[] = [];
  let depth = 0;
  for (const token of tokens) {
    if (isPunctuation(token, '(')) depth += 1;
    else if (isPunctuation(token, ')')) depth -= 1;
    else if (token.kind === 'word' && depth === 0) words.push(token.text);
  }
  return words;
}

function isPunctuation({ kind, text }: SqlToken, wanted: string): boolean {
  return kind === 'punctuation' && text === wanted;
}
