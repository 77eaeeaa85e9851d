import { DqliteError, isDqliteError } from './dqlite-error.js';
import { toError } from './thrown.js';

/** The codes with which a request fails if its node is no longer the leader, or is unreachable. */
export const LEADER_LOST = ['NOT_LEADER', 'LEADERSHIP_LOST', 'CONNECTION_LOST'] as const;

/** Finds the database error in a chain of causes. TypeORM and applications wrap it in their own errors. */
export function databaseErrorOf(error: unknown): DqliteError | undefined {
  for (let current = error; current instanceof Error;) {
    if (isDqliteError(current)) return current;
    current = 'driverError' in current ? current.driverError : current.cause;
  }
  return undefined;
}

/** Whether the error is a result of the data that the leader had, like the rows of a query. */
export function dependsOnData(error: unknown): boolean {
  return isDqliteError(error, 'SQL', 'CONSTRAINT', 'UNEXPECTED_ROW_COUNT');
}

/**
 * The error with which a transaction rejects after it was rolled back. If its reads are unconfirmed, this replaces every
 * error that depends on them. That includes every error that the application has created, whatever its cause.
 */
export function errorAfterRollback(error: unknown, rollbackError: unknown): unknown {
  const isUnconfirmed = databaseErrorOf(rollbackError)?.code === 'READS_UNCONFIRMED';
  return isUnconfirmed && !isDatabaseFailure(error) ? rollbackError : error;
}

/**
 * The error of a call that has failed after its commit. The original error would make a retry look safe.
 *
 * @param what such as `The batch`. It replaces the subject of an error that this function has returned before.
 */
export function errorAfterCommit(what: string, error: unknown): DqliteError {
  const cause = isDqliteError(error, 'FAILED_AFTER_COMMIT') ? error.cause : error;
  return new DqliteError(
    'FAILED_AFTER_COMMIT',
    { what, reason: toError(cause).message },
    { cause },
  );
}

/** TypeORM's `QueryFailedError` has the database's error in `driverError`. */
function isDatabaseFailure(error: unknown): boolean {
  const cause = error instanceof Error && 'driverError' in error ? error.driverError : error;
  return isDqliteError(cause) && !dependsOnData(cause);
}
