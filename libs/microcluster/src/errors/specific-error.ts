/** Creates errors for the specific problems in the catalog. */
import { findReason } from './hints.js';
import { MicroclusterError, type MicroclusterErrorDetails } from './microcluster-error.js';
import { REASONS, type ErrorReason } from './reasons.js';

export interface SpecificErrorOptions extends Omit<MicroclusterErrorDetails, 'reason'> {
  /** Leaves the hint out of the message. Default: `true` if it is the reason's `fixedMessage`. */
  readonly verbatim?: boolean;
}

/** The reasons whose code takes the whole message as its parameter. */
type FreeTextReason = Exclude<ErrorReason, 'TOKEN_NOT_FOUND'>;

/**
 * Creates an error with `reason` and the code that the reason refines. The hint is appended to `message`.
 *
 * @example
 * throw specificError('CLOCKS_DIFFER', `The certificate of "${name}" is not valid yet`);
 */
export function specificError(
  reason: FreeTextReason,
  message: string,
  options: SpecificErrorOptions = {},
): MicroclusterError {
  const { refines, hint } = REASONS[reason];
  const { verbatim = findReason(reason)?.fixedMessage?.test(message), ...details } = options;
  const text = verbatim ? message : `${message}; ${hint}`;
  return new MicroclusterError(refines, { reason: text }, { ...details, reason });
}
