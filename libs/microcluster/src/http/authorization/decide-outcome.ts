/** Decides the outcome of a request to one of the application's routes, from its handler and its response. */
import type { AuditOutcome } from './audit-log.js';

/** With `rejected`, a guard has ended the request. With `not-run`, something else has, such as an interceptor. */
export type HandlerState = 'rejected' | 'not-run' | 'running' | 'returned' | 'threw';

export interface RequestEnd {
  readonly handler: HandlerState;
  /** `undefined` if the application has not completed a response. */
  readonly status: number | undefined;
  /** The code of the error, if it is known. */
  readonly code: string | undefined;
}

/** After these errors, a change may still take effect. */
export const INTERRUPTED: ReadonlySet<string> = new Set(['OUTCOME_UNKNOWN', 'TIMEOUT']);
const TIMEOUT_STATUSES = new Set([408, 504]);

/**
 * Neither input is enough by itself. An interceptor can roll back after the handler has returned, and a filter can
 * respond with 200 after it has thrown.
 */
export function decideOutcome({ handler, status, code = '' }: RequestEnd): AuditOutcome {
  const isSuccess = status !== undefined && status < 400;
  if (handler === 'rejected') return (status ?? 0) < 500 ? 'denied' : 'failed';
  // An interceptor that responds in place of the handler repeats an earlier result.
  if (handler === 'not-run') return isSuccess ? 'succeeded' : 'failed';
  if (handler === 'running' || INTERRUPTED.has(code) || TIMEOUT_STATUSES.has(status ?? 0))
    return 'unknown';
  if (handler === 'threw') return 'failed';
  if (status === undefined) return 'unknown';
  return isSuccess ? 'succeeded' : 'failed';
}
