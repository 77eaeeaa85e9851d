/** Serializes errors for the IPC channel without losing their code. */
import {
  DQLITE_ERRORS,
  type DqliteErrorCode,
  errorMessage,
  isDqliteError,
} from '../errors/index.js';

const BRAND = Symbol.for('@microcluster/dqlite/error');

export interface SerializedError {
  readonly code: string;
  readonly message: string;
}

/** Converts an error to plain values. An error from outside this package gets the code `NODE_START_FAILED`. */
export function serializeError(error: unknown): SerializedError {
  const message = errorMessage(error);
  return { code: isDqliteError(error) ? error.code : 'NODE_START_FAILED', message };
}

/** Restores the result of {@link serializeError} to an error that `isDqliteError` recognizes. */
export function deserializeError({ code, message }: SerializedError): Error {
  const known: DqliteErrorCode = isKnown(code) ? code : 'NODE_START_FAILED';
  const { retry, outcome } = DQLITE_ERRORS[known];
  const properties = { name: 'DqliteError', code: known, retry, outcome, [BRAND]: true };
  return Object.assign(new Error(message), properties);
}

function isKnown(code: string): code is DqliteErrorCode {
  return Object.hasOwn(DQLITE_ERRORS, code);
}
