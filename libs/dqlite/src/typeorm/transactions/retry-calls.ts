/** Retries database work that failed without any effect. TypeORM itself never retries. */
import { Deadline } from '../../client/deadline.js';
import { retrying } from '../../client/leader/retry.js';
import { databaseErrorOf } from '../../errors/index.js';
import type { SqlCallOptions } from '../../engine/engine.js';
import { withSqlOptions } from '../query-options.js';

/** Options that control when and for how long work is retried. */
export interface RetryCallOptions extends SqlCallOptions {
  /** Whether the work is safe to run twice, so that it is also retried after an unknown outcome. Default `false`. */
  readonly idempotent?: boolean;
}

/**
 * Calls `work` until it succeeds, fails with an error that is not retryable, or reaches its deadline.
 *
 * @param defaultMs the deadline for all attempts together, if the options set none
 * @throws the unchanged error of the last attempt, or of an earlier attempt whose outcome is unknown. Throws the
 * DqliteError `TIMEOUT` if the database stayed busy until the deadline, and `ABORTED` if the signal aborts.
 */
export async function retryCalls<T>(
  work: () => Promise<T>,
  { idempotent, ...options }: RetryCallOptions,
  defaultMs: number,
): Promise<T> {
  const deadline = new Deadline(options, defaultMs);
  /** Maps each database error to the error that `work` threw for it. */
  const thrown = new Map<unknown, unknown>();
  try {
    return await retrying({ deadline, what: 'A transaction', idempotent }, async () => {
      try {
        return await withSqlOptions({ ...options, deadlineMs: deadline.remainingMs }, work);
      } catch (error) {
        const reason = databaseErrorOf(error) ?? error;
        thrown.set(reason, error);
        throw reason;
      }
    });
  } catch (error) {
    throw thrown.get(error) ?? error;
  }
}
