/** Adds context to an error. */
import { errorMessage } from './causes.js';
import { statusOf } from './error-mapping.js';
import { MicroclusterError } from './microcluster-error.js';
import type { ErrorReason } from './reasons.js';

/**
 * Returns a handler for `promise.catch()`. It prefixes the error's message with `sentence`, keeps its status, and sets
 * it as the cause.
 *
 * @param reasonFor chooses a reason for the new error
 */
export function failedWith(
  sentence: string,
  reasonFor?: (error: unknown) => ErrorReason | undefined,
): (error: unknown) => never {
  return (error) => {
    const reason = errorMessage(error);
    throw new MicroclusterError(
      'FAILED',
      { reason: `${sentence}: ${reason}` },
      { cause: error, status: statusOf(error), reason: reasonFor?.(error) },
    );
  };
}
