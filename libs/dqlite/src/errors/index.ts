/** The errors of this package. */
export {
  DQLITE_ERRORS,
  type DqliteErrorCode,
  type ErrorOutcome,
  type ErrorParameters,
  type RetryAdvice,
} from './catalog.js';
export { DqliteError, isDqliteError, type DqliteErrorDetails } from './dqlite-error.js';
export { errorMessage, ifExists, toError } from './thrown.js';
export {
  databaseErrorOf,
  dependsOnData,
  errorAfterCommit,
  errorAfterRollback,
} from './database-error.js';
