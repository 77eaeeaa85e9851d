/** Helpers for the message and the causes of an error. */
import { inspect } from 'node:util';

export { errorMessage, toError } from '@microcluster/dqlite/internal/thrown';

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

/** A property of any thrown value, if it is a string. */
export function stringProperty(error: unknown, name: string): string | undefined {
  const value: unknown =
    typeof error === 'object' && error !== null ? Reflect.get(error, name) : undefined;
  return typeof value === 'string' ? value : undefined;
}

/** TypeORM's QueryFailedError keeps the driver's error in `driverError`. */
function causeOf(error: unknown): unknown {
  if (typeof error !== 'object' || error === null) return undefined;
  if ('driverError' in error && error.driverError !== undefined) return error.driverError;
  return 'cause' in error ? error.cause : undefined;
}
