/** Splits SQL into statements, and determines how to run each (protocol.md, "SQL"). */
import {
  splitStatements as split,
  sqlTokens,
  statementHead,
  type SqlToken,
  type StatementText,
} from '@microcluster/dqlite/internal';
import { InvalidValueError } from '../../errors/invalid-value-error.js';

/** One statement of a batch. */
export interface SqlStatement {
  /** The statement, without the semicolon and without leading and trailing comments. */
  readonly sql: string;
  /** Up to three leading words in uppercase, such as `CREATE TEMP TRIGGER`. */
  readonly opening: readonly string[];
  /** Whether the statement returns rows, judging by its SQL. */
  readonly returnsRows: boolean;
  /** Whether it is a SELECT or VALUES, which can also be a subquery. */
  readonly isQuery: boolean;
}

/**
 * Splits at semicolons outside literals, quoted identifiers, comments and trigger bodies. Drops parts that contain only
 * whitespace and comments.
 */
export function splitStatements(text: string): SqlStatement[] {
  return split(text).map(describeStatement);
}

export function describeStatement({ sql, tokens }: StatementText): SqlStatement {
  const { verb } = statementHead({ sql, tokens });
  const isReturning = tokens.some(({ kind, text }) => kind === 'word' && text === 'RETURNING');
  return {
    sql,
    opening: openingOf(tokens),
    returnsRows: READING.has(verb) || (WRITING.has(verb) && isReturning),
    isQuery: verb === 'SELECT' || verb === 'VALUES',
  };
}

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

function openingOf(tokens: readonly SqlToken[]): string[] {
  const first = tokens.slice(0, 3);
  const end = first.findIndex(({ kind }) => kind !== 'word');
  return (end === -1 ? first : first.slice(0, end)).map(({ text }) => text);
}

const READING = new Set(['SELECT', 'VALUES', 'EXPLAIN', 'PRAGMA']);
const WRITING = new Set(['INSERT', 'REPLACE', 'UPDATE', 'DELETE']);
