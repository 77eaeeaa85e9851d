/** Endpoints that daemons serve at another path, depending on their release (protocol.md, "Go members"). */

const MOVED: readonly (readonly [RegExp, string])[] = [
  [/^\/core\/internal\/sql$/, '/core/control/sql'],
  [/^\/core\/1\.0\/tokens\//, '/core/control/tokens/'],
];

/** The alternative path of an endpoint, or `undefined` if it has never moved. */
export function otherPathOf(path: string): string | undefined {
  const moved = MOVED.find(([pattern]) => pattern.test(path));
  return moved === undefined ? undefined : path.replace(...moved);
}
