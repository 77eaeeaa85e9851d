/** The error that all parsers of external input throw. */

const BRAND = Symbol.for('microcluster.InvalidValueError');

/** An external value is invalid. Maps to HTTP 400, and the message is meant for the sender. */
export class InvalidValueError extends Error {
  override readonly name = 'InvalidValueError';
  /** The HTTP status of the response. */
  readonly status = 400;
  readonly [BRAND] = true;
}

/** Whether `error` is an {@link InvalidValueError} from any copy of the package. */
export function isInvalidValueError(error: unknown): error is InvalidValueError {
  return typeof error === 'object' && error !== null && BRAND in error;
}
