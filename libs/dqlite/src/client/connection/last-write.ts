/**
 * SQLite keeps the last rowid and the number of changes for each connection, and callers share the connections of a
 * pool. This file keeps one caller's values from reaching another.
 */
import { DqliteError } from '../../errors/index.js';
import type { LastWriteFunction, Statement } from '../../sql/statement.js';
import { atStatement, hasAddedRow, type Sequence } from './sequence.js';
import type { ExecResult } from './statement-runner.js';

const ADVICE: Readonly<Record<LastWriteFunction, string>> = {
  last_insert_rowid:
    'no earlier INSERT of the same transaction has reported a new row. Take the id from the result of the INSERT or from its RETURNING clause, or run a plain INSERT and this statement in one transaction',
  changes:
    'no write precedes it in the same transaction. Use the result of the write, or run both statements in one transaction',
  total_changes: 'it runs outside a transaction. Use the results of the writes',
};

/** What one caller has written on its connection. */
export class LastWrite {
  #hasWritten = false;
  #hasRunInsert = false;
  #hasAddedRow = false;

  /** @throws DqliteError `STATEMENT_REFUSED` if the statement could read another caller's values */
  check({ readsLastWrite }: Statement, inTransaction: boolean): void {
    for (const name of readsLastWrite) {
      const isOwn =
        name === 'last_insert_rowid'
          ? // A statement that also calls changes() can tell whether the INSERT has added a row.
            this.#hasAddedRow || (this.#hasRunInsert && readsLastWrite.includes('changes'))
          : this.#hasWritten || (name === 'total_changes' && inTransaction);
      if (isOwn) continue;
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: `A statement with ${name}()`,
        reason: `it could get the value of another request, because ${ADVICE[name]}`,
      });
    }
  }

  /** Like {@link check}, for statements that are sent before any of them has a result. */
  checkSequence(steps: Sequence, inTransaction: boolean): void {
    if (steps.every(({ statement }) => statement.readsLastWrite.length === 0)) return;
    const expected = new LastWrite();
    expected.#hasWritten = this.#hasWritten;
    expected.#hasRunInsert = this.#hasRunInsert;
    expected.#hasAddedRow = this.#hasAddedRow;
    for (const { statement, index } of steps) {
      try {
        expected.check(statement, inTransaction);
      } catch (error) {
        throw atStatement(error, index);
      }
      // If that matters, the sequence stops at an INSERT that adds no row (`Step.mustAddRow`).
      expected.#add(statement, true);
    }
  }

  record(statement: Statement, result: ExecResult): void {
    this.#add(statement, hasAddedRow(statement, result));
  }

  #add({ kind, insert }: Statement, addsRow: boolean): void {
    this.#hasWritten ||= kind === 'write';
    this.#hasRunInsert ||= insert !== undefined;
    this.#hasAddedRow ||= insert !== undefined && addsRow;
  }
}

/** Checks the calls that may run on any connection of a pool. */
export const NO_LAST_WRITE: Pick<LastWrite, 'check' | 'checkSequence'> = new LastWrite();
