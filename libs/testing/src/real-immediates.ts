/**
 * Keeps zero-delay scheduling real while a member runs. Fastify, its `inject()` and undici cannot start or finish a
 * request without these functions, and look them up on every call. Timers with a delay stay under the test's control.
 */
import { withoutFake } from '@microcluster/dqlite/internal/timers';

const SCHEDULERS: readonly (readonly [owner: object, name: string])[] = [
  [globalThis, 'setImmediate'],
  [globalThis, 'clearImmediate'],
  [globalThis, 'queueMicrotask'],
  [process, 'nextTick'],
];

let holders = 0;
let restorers: readonly (() => void)[] = [];

/** @returns an idempotent function that ends the hold; fakes apply again when the last hold has ended */
export function holdRealImmediates(): () => void {
  if (holders === 0) restorers = SCHEDULERS.map(([owner, name]) => bypassFakes(owner, name));
  holders += 1;
  let isHeld = true;
  return () => {
    if (!isHeld) return;
    isHeld = false;
    holders -= 1;
    if (holders === 0) for (const restore of restorers) restore();
  };
}

/**
 * The test runner can still install and remove its fake, and finds its own properties on it. Only calls are redirected.
 *
 * @returns a function that leaves the most recently assigned value in place
 */
function bypassFakes(owner: object, name: string): () => void {
  const real = withoutFake(Reflect.get(owner, name), name);
  let assigned: unknown;
  let visible: unknown;
  const set = (value: unknown): void => {
    assigned = value;
    visible =
      typeof value === 'function' && value !== real
        ? new Proxy(value, { apply: (_fake, self, args) => Reflect.apply(real, self, args) })
        : value;
  };
  set(Reflect.get(owner, name));
  Object.defineProperty(owner, name, { configurable: true, get: () => visible, set });
  return () => {
    Object.defineProperty(owner, name, { configurable: true, writable: true, value: assigned });
  };
}
