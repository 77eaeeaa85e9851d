/** Recognizes a daemon that lacks a route, because it is a Go member or has an earlier release. */
import { isClientError, MicroclusterClientError } from '../errors/client-error.js';

/** A missing resource under a known route is different: the message has its name. */
export function isMissingRoute(error: unknown): boolean {
  return isClientError(error) && error.status === 404 && /^not found$/i.test(error.message);
}

/** Rethrows `error`, with advice if the daemon lacks the route. */
export function explainMissingRoute(error: unknown): never {
  if (!isMissingRoute(error)) throw error;
  throw MicroclusterClientError.replied(
    404,
    'This daemon does not support the command. Upgrade it first.',
  );
}
