/** Serializes errors for the IPC channel without losing their code. */
import {
  DQLITE_ERRORS,
  type DqliteErrorCode,
  errorMessage,
  isDqliteError,
} from '../errors/index.js';
import { damageOf } from '../native/damage.js';

const BRAND = Symbol.for('@microcluster/dqlite/error');

export interface SerializedError {
  readonly code: string;
  readonly message: string;
  readonly damage?: string;
}

/** Converts an error to plain values. An error from outside this package gets the code `NODE_START_FAILED`. */
export function serializeError(error: unknown): SerializedError {
  const message = errorMessage(error);
  const code = isDqliteError(error) ? error.code : 'NODE_START_FAILED';
  const damage = damageOf(error);
  return { code, message, ...(damage !== undefined && { damage }) };
}

/** Restores the result of {@link serializeError} to an error that `isDqliteError` recognizes. */
export function deserializeError({ code, message, damage }: SerializedError): Error {
  const known: DqliteErrorCode = isKnown(code) ? code : 'NODE_START_FAILED';
  const { retry, outcome } = DQLITE_ERRORS[known];
  const properties = { name: 'DqliteError', code: known, retry, outcome, [BRAND]: true };
  return Object.assign(new Error(message), properties, damage !== undefined && { damage });
}

function isKnown(code: string): code is DqliteErrorCode {
  return Object.hasOwn(DQLITE_ERRORS, code);
}
