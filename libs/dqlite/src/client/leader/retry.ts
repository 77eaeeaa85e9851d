/** Retries operations that are safe to retry, until a deadline. */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { backoffDelay } from '../../timers.js';
import type { Deadline } from '../deadline.js';

/** The backoff after BUSY grows from the first value to the second, with jitter. */
const FIRST_BUSY_PAUSE_MS = 1;
const LAST_BUSY_PAUSE_MS = 20;
/** The pause after losing the leader. The leader search has its own backoff. */
const OTHER_NODE_PAUSE_MS = 10;

export interface RetryOptions {
  readonly deadline: Deadline;
  /** The subject of timeout and abort messages. */
  readonly what: string;
  /** Whether the operation is safe to run twice, so that it can also be retried after an unknown outcome. */
  readonly idempotent?: boolean | undefined;
  /** Can veto the retry of an error that is otherwise retryable. */
  readonly mayRetry?: ((error: DqliteError) => boolean) | undefined;
  /** Called with each error that leads to another attempt. */
  readonly onRetry?: (error: DqliteError) => void;
}

/** Whether the whole operation that failed with `error` can be retried without applying it twice. */
export function isRetryable(error: unknown, idempotent = false): error is DqliteError {
  if (!isDqliteError(error)) return false;
  if (error.code === 'OUTCOME_UNKNOWN') return idempotent;
  // Do not retry NO_LEADER, because the leader search has already used up the deadline.
  return error.outcome === 'not-executed' && error.retry !== 'none' && error.code !== 'NO_LEADER';
}

/**
 * The error to report for an idempotent call that has failed permanently. A later attempt that had no effect says
 * nothing about an earlier attempt whose outcome is unknown. The application's own errors are passed on.
 */
export function finalError(last: unknown, earlierUnknown: unknown): unknown {
  return isDqliteError(last) && last.outcome !== 'committed' ? (earlierUnknown ?? last) : last;
}

/**
 * Calls `attempt` until it succeeds, fails permanently, or the deadline expires. Every attempt must be self-contained:
 * a single statement, or a whole transaction.
 */
export async function retrying<T>(options: RetryOptions, attempt: () => Promise<T>): Promise<T> {
  let unknown: DqliteError | undefined;
  for (let attempts = 1; ; attempts++) {
    try {
      return await attempt();
    } catch (error) {
      if (isDqliteError(error, 'OUTCOME_UNKNOWN')) unknown = error;
      try {
        await pauseBeforeRetry(error, attempts, options);
      } catch (last) {
        throw finalError(last, unknown);
      }
    }
  }
}

/** @throws if there must be no further attempt after `failure` */
async function pauseBeforeRetry(
  failure: unknown,
  attempts: number,
  options: RetryOptions,
): Promise<void> {
  if (!isRetryable(failure, options.idempotent)) throw failure;
  if (options.mayRetry?.(failure) === false) throw failure;
  const pause = pauseAfter(failure, attempts);
  if (options.deadline.signal?.aborted === true) throw options.deadline.error(options.what);
  if (options.deadline.remainingMs <= pause) throw lastError(failure, options);
  options.onRetry?.(failure);
  await options.deadline.pause(pause, options.what).catch((error: unknown) => {
    // Report the previous error, which is more informative than a timeout after a pause has overrun the deadline.
    throw options.deadline.signal?.aborted === true ? error : lastError(failure, options);
  });
}

/** Callers should not have to handle BUSY, so it is reported as a timeout. */
function lastError(error: DqliteError, { deadline, what }: RetryOptions): DqliteError {
  if (!isDqliteError(error, 'BUSY', 'BUSY_SNAPSHOT')) return error;
  return new DqliteError('TIMEOUT', { what, ms: deadline.ms }, { cause: error });
}

function pauseAfter(error: DqliteError, attempts: number): number {
  if (isDqliteError(error, 'BUSY', 'BUSY_SNAPSHOT')) {
    const ceiling = backoffDelay(FIRST_BUSY_PAUSE_MS, LAST_BUSY_PAUSE_MS, attempts);
    return FIRST_BUSY_PAUSE_MS + Math.random() * ceiling;
  }
  return attempts === 1 ? 0 : OTHER_NODE_PAUSE_MS * (0.5 + Math.random());
}
