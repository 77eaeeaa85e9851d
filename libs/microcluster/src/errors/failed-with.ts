/** Saying what was being done when an error happened. */
import { errorMessage } from './causes.js';
import { statusOf } from './error-mapping.js';
import { MicroclusterError } from './microcluster-error.js';
import type { ErrorReason } from './reasons.js';

/**
 * For `promise.catch(...)`: puts a sentence in front of an error's text, and keeps its status and the error
 * as the cause.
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
