/** The error with which a witness rejects a request for the application. */
import { causesOf } from './causes.js';
import { isClientError, MicroclusterClientError } from './client-error.js';
import { MicroclusterError } from './microcluster-error.js';

/** Members of other releases compare this text, so it never changes. */
const TEXT = 'This member is a witness, and does not serve the application';

export function witnessRejection(): MicroclusterError {
  return new MicroclusterError('UNAVAILABLE', { reason: TEXT });
}

/** That error as a client receives it. */
export function witnessResponse(): MicroclusterClientError {
  return MicroclusterClientError.replied(503, TEXT);
}

/** Whether `error`, or one of its causes, is that response of another member. */
export function isWitnessRejection(error: unknown): boolean {
  return [...causesOf(error)].some((cause) => isClientError(cause) && cause.message === TEXT);
}
