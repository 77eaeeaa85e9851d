/** Endpoints that daemons serve at another path, depending on their release (protocol.md, "Go members"). */
import { isClientError } from '../errors/client-error.js';

const MOVED: readonly (readonly [RegExp, string])[] = [
  [/^\/core\/internal\/sql$/, '/core/control/sql'],
  [/^\/core\/1\.0\/tokens\//, '/core/control/tokens/'],
];

/** The alternative path of an endpoint, or `undefined` if it has never moved. */
export function otherPathOf(path: string): string | undefined {
  const moved = MOVED.find(([pattern]) => pattern.test(path));
  return moved === undefined ? undefined : path.replace(...moved);
}

/** Whether the daemon has no such route. A missing resource under a known route has its name in the message. */
export function isUnknownPath(error: unknown): boolean {
  return isClientError(error) && error.status === 404 && /^not found$/i.test(error.message);
}
