/** Splits a script of any size into statements, holding only a part of it in memory. */
import {
  splitStatements,
  statementEffect,
  type StatementText,
} from '@microcluster/dqlite/internal';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { textParts } from './json-parts.js';
import { rejectHiddenLines } from './hidden-lines.js';

/** In characters. A statement is held in memory with all of its tokens. */
const MAX_STATEMENT_LENGTH = 16 * 1024 * 1024;

export interface ScriptStatement extends StatementText {
  /** The line on which the statement starts, counted from 1. */
  readonly line: number;
}

/**
 * Yields the statements of the script in `chunks`, regardless of where the chunk boundaries fall.
 *
 * @throws InvalidValueError if a statement is too long, or as {@link rejectHiddenLines} does
 */
export async function* scriptStatements(
  chunks: AsyncIterable<string> | Iterable<string>,
  maxLength: number = MAX_STATEMENT_LENGTH,
): AsyncGenerator<ScriptStatement, void, undefined> {
  let pending = '';
  let line = 1;
  let splitAt = 0;

  /** Yields `statements`, which are the first ones in `pending`, and removes them from it. */
  function* take(statements: readonly StatementText[]): Generator<ScriptStatement> {
    let taken = 0;
    for (const statement of statements) {
      const start = startOf(statement);
      line += countNewlines(pending.slice(taken, start));
      yield { ...statement, line };
      line += countNewlines(statement.sql);
      taken = start + statement.sql.length;
    }
    pending = pending.slice(taken);
  }

  for await (const chunk of chunks) {
    pending += chunk;
    if (pending.length < splitAt) continue;
    rejectHiddenLines(pending);
    // Keep the last statement, because it may continue in the next chunk.
    yield* take(splitStatements(pending).slice(0, -1));
    if (pending.length > maxLength) {
      const start = line + countNewlines(/^[\s;]*/.exec(pending)?.[0] ?? '');
      throw new InvalidValueError(
        `The statement on line ${start} is longer than ${maxLength} characters. Check it for an unclosed quote, or split it`,
      );
    }
    // Doubling keeps the work linear when one statement spans many chunks.
    splitAt = Math.min(2 * pending.length, maxLength);
  }
  rejectHiddenLines(pending);
  yield* take(splitStatements(pending));
}

/** Whether a statement of `script` has rows for the operator to read. A pragma that assigns a value has none. */
export async function printsRows(script: string): Promise<boolean> {
  for await (const statement of scriptStatements(textParts(script))) {
    const { kind, useQuery, writes, taints } = statementEffect(statement);
    const assigns =
      kind === 'pragma' && (taints || writes) && statement.tokens.some(({ text }) => text === '=');
    if (useQuery && !assigns) return true;
  }
  return false;
}

function startOf({ tokens }: StatementText): number {
  return tokens[0]?.start ?? 0;
}

function countNewlines(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count += 1;
  return count;
}
