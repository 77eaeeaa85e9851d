/** Helpers for the message and the causes of an error. */
import { inspect } from 'node:util';

/** The message of any thrown value. */
export function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Returns `thrown` if it is an `Error`, and otherwise wraps it in one. */
export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/** `error` and its causes, outermost first. */
export function* causesOf(error: unknown): Generator<unknown, void> {
  const seen = new Set<unknown>();
  let current = error;
  while (current !== undefined && current !== null && !seen.has(current)) {
    seen.add(current);
    yield current;
    current = causeOf(current);
  }
}

/** The stacks of `error` and its causes, for logging. It omits their properties, which may contain user data. */
export function stackOf(error: unknown): string {
  return [...causesOf(error)]
    .map((cause) => (cause instanceof Error ? (cause.stack ?? cause.message) : inspect(cause)))
    .join('\ncaused by ');
}

/** TypeORM's QueryFailedError keeps the driver's error in `driverError`. */
function causeOf(error: unknown): unknown {
  if (typeof error !== 'object' || error === null) return undefined;
  if ('driverError' in error && error.driverError !== undefined) return error.driverError;
  return 'cause' in error ? error.cause : undefined;
}
