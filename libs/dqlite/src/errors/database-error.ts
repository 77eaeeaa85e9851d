import { type DqliteError, isDqliteError } from './dqlite-error.js';

/** Finds the database error in a chain of causes. TypeORM and applications wrap it in their own errors. */
export function databaseErrorOf(error: unknown): DqliteError | undefined {
  for (let current = error; current instanceof Error;) {
    if (isDqliteError(current)) return current;
    current = 'driverError' in current ? current.driverError : current.cause;
  }
  return undefined;
}

/**
 * The error with which a transaction rejects after it was rolled back. If its provisional reads are unconfirmed, this
 * replaces every error that the application has created, whatever its cause. The database's own errors never depend on
 * such a read, because the leader delays them. A missed row count can, because the client detects it.
 */
export function errorAfterRollback(error: unknown, rollbackError: unknown): unknown {
  const isUnconfirmed = databaseErrorOf(rollbackError)?.code === 'READS_UNCONFIRMED';
  return isUnconfirmed && !isDatabaseError(error) ? rollbackError : error;
}

/** TypeORM's `QueryFailedError` has the database's error in `driverError`. */
function isDatabaseError(error: unknown): boolean {
  if (isDqliteError(error, 'UNEXPECTED_ROW_COUNT')) return false;
  return isDqliteError(
    error instanceof Error && 'driverError' in error ? error.driverError : error,
  );
}
