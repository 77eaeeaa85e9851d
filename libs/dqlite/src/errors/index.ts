/** The errors of this package. */
export * from './catalog.js';
export { DqliteError, isDqliteError, type DqliteErrorDetails } from './dqlite-error.js';
export { errorMessage, ifExists, toError } from './thrown.js';
export * from './database-error.js';
