/** The error class of this package. It is recognized by a brand, so that it works across copies of the package. */
import {
  DQLITE_ERRORS,
  type DqliteErrorCode,
  type ErrorOutcome,
  type ErrorParameters,
  type RetryAdvice,
} from './catalog.js';

const BRAND = Symbol.for('@microcluster/dqlite/error');

/** Details that extend or override the catalog entry. */
export interface DqliteErrorDetails {
  readonly cause?: unknown;
  /** Extended SQLite result code, or a code of the dqlite server (dqlite-protocol.md, "Error codes"). */
  readonly sqliteCode?: number;
  /** The server's message, unchanged. */
  readonly serverMessage?: string;
  readonly retry?: RetryAdvice;
  readonly outcome?: ErrorOutcome;
}

/**
 * An error of this package. `code` identifies it, and `retry` and `outcome` say whether a retry is safe.
 *
 * @example
 * throw new DqliteError('NODE_STATE', { action: 'start', state: 'running' });
 */
export class DqliteError<C extends DqliteErrorCode = DqliteErrorCode> extends Error {
  readonly code: C;
  /** The catalog's code, if the option `portedFrom` has replaced `code` with that of PostgreSQL or MySQL. */
  declare readonly dqliteCode?: C;
  readonly retry: RetryAdvice;
  readonly outcome: ErrorOutcome;
  readonly sqliteCode?: number;
  readonly serverMessage?: string;
  /** The index of the statement that has failed a batch, counted from 0. */
  declare readonly statementIndex?: number;

  /**
   * @param code an entry of {@link DQLITE_ERRORS}
   * @param parameters the values of the placeholders in its template
   * @param details the cause, the SQLite code, and overrides for `retry` and `outcome`
   */
  constructor(code: C, parameters: ErrorParameters<C>, details: DqliteErrorDetails = {}) {
    const entry = DQLITE_ERRORS[code];
    super(
      fill(entry.template, parameters),
      details.cause === undefined ? undefined : { cause: details.cause },
    );
    this.name = 'DqliteError';
    this.code = code;
    this.retry = details.retry ?? entry.retry;
    this.outcome = details.outcome ?? entry.outcome;
    if (details.sqliteCode !== undefined) this.sqliteCode = details.sqliteCode;
    if (details.serverMessage !== undefined) this.serverMessage = details.serverMessage;
  }

  get [BRAND](): true {
    return true;
  }
}

/**
 * Whether `error` comes from any copy of this package and, if `codes` are given, has one of them.
 *
 * @example
 * const isViolation =
 *   error instanceof QueryFailedError && isDqliteError(error.driverError, 'CONSTRAINT');
 */
export function isDqliteError<C extends DqliteErrorCode>(
  error: unknown,
  ...codes: readonly C[]
): error is DqliteError<C> {
  if (typeof error !== 'object' || error === null || !(BRAND in error) || !('code' in error)) {
    return false;
  }
  const own = 'dqliteCode' in error ? error.dqliteCode : error.code;
  return codes.length === 0 || codes.some((code) => code === own);
}

function fill(template: string, parameters: Readonly<Record<string, unknown>>): string {
  return template.replace(/\{(\w+)\}/g, (_, name: string) => String(parameters[name]));
}
