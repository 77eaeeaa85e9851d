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
 * The error with which a transaction rejects after it was rolled back. The application's error is replaced if it may
 * rest on a provisional read. The database's errors never do.
 */
export function errorAfterRollback(error: unknown, rollbackError: unknown): unknown {
  const isUnconfirmed = databaseErrorOf(rollbackError)?.code === 'READS_UNCONFIRMED';
  return isUnconfirmed && databaseErrorOf(error) === undefined ? rollbackError : error;
}
