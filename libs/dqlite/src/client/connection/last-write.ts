/**
 * SQLite keeps the last rowid and the number of changes for each connection, and callers share the connections of a
 * pool. This file keeps one caller's values from reaching another.
 */
import { DqliteError } from '../../errors/index.js';
import type { LastWriteFunction } from '../sql/last-write-use.js';
import type { Statement } from '../sql/statement.js';
import { atStatement, type Sequence } from './sequence.js';
import type { ExecResult } from './statement-runner.js';

const ADVICE: Readonly<Record<LastWriteFunction, string>> = {
  last_insert_rowid:
    'no earlier INSERT of the same transaction is known to have added a row. Use the result of the INSERT, add RETURNING to it, or run both statements in one transaction',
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
    for (const [at, { statement, index, expectAffected = 0 }] of steps.entries()) {
      // A statement that completes an INSERT has its index. Its caller discards the result if no row was added.
      const previous = steps[at - 1];
      const completesInsert = previous?.statement.insert !== undefined && previous.index === index;
      try {
        if (!completesInsert) expected.check(statement, inTransaction);
      } catch (error) {
        throw atStatement(error, index);
      }
      const { insert } = statement;
      expected.#add(
        statement,
        insert === 'certain' || (insert === 'optional' && expectAffected > 0),
      );
    }
  }

  record(statement: Statement, { lastInsertId, rowsAffected }: ExecResult): void {
    // A result with rows has no id.
    const hasReturnedNewRow =
      statement.returning && statement.insert !== 'upsert' && rowsAffected > 0;
    this.#add(statement, lastInsertId !== 0 || hasReturnedNewRow);
  }

  #add({ kind, insert }: Statement, hasAddedRow: boolean): void {
    this.#hasWritten ||= kind === 'write';
    this.#hasRunInsert ||= insert !== undefined;
    this.#hasAddedRow ||= insert !== undefined && hasAddedRow;
  }
}

/** Checks the calls that may run on any connection of a pool. */
export const NO_LAST_WRITE: Pick<LastWrite, 'check' | 'checkSequence'> = new LastWrite();
