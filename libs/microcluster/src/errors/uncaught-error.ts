/** Maps an uncaught error in one of the application's own endpoints to a response. */
import { causesOf } from './causes.js';
import { isClientError } from './client-error.js';
import { describeError, isDatabaseError, type ErrorReport } from './error-mapping.js';
import { isInvalidValueError } from './invalid-value-error.js';
import { isMicroclusterError } from './microcluster-error.js';

/** A framework error and the clients that may see its message. Other clients get the HTTP status text. */
export interface UncaughtErrorReport extends Omit<ErrorReport, 'isDefect'> {
  readonly visibleTo: 'all' | 'trusted' | 'none';
}

/** The database rejected a value, which probably came from the client. */
const INVALID_VALUE_CODES = new Set(['CONSTRAINT', 'INVALID_PARAMETER', 'UNEXPECTED_ROW_COUNT']);

/**
 * Describes an error that the framework threw, even if TypeORM or the application has wrapped it.
 *
 * @returns `undefined` for any other error. That is a bug in the application, whatever `code` or `status` it has.
 */
export function describeUncaught(error: unknown): UncaughtErrorReport | undefined {
  for (const cause of causesOf(error)) {
    const known = describeKnown(cause);
    if (known !== undefined) return known;
  }
  return undefined;
}

function describeKnown(error: unknown): UncaughtErrorReport | undefined {
  if (isDatabaseError(error)) return describeDatabaseError(error);
  if (isInvalidValueError(error)) return { ...describeError(error), visibleTo: 'all' };
  if (isClientError(error)) return { ...describeError(error), visibleTo: 'trusted' };
  if (!isMicroclusterError(error)) return undefined;
  // Hide FAILED, which includes the message of an arbitrary cause, and 5xx messages, which are meant for operators.
  const isAboutRequest = error.status < 500 && error.code !== 'FAILED';
  return { ...describeError(error), visibleTo: isAboutRequest ? 'all' : 'trusted' };
}

function describeDatabaseError(error: Error): UncaughtErrorReport {
  const report = describeError(error);
  const { status, code = '' } = report;
  if (INVALID_VALUE_CODES.has(code)) return { ...report, visibleTo: 'none' };
  const isOutage = status === 503 || status === 507 || code === 'OUTCOME_UNKNOWN';
  return isOutage
    ? { ...report, visibleTo: 'trusted' }
    : { ...report, status: 500, visibleTo: 'none' };
}
