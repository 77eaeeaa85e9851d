/** Works around a V8 deoptimization that slows down `process.nextTick()`. */
import { executionAsyncResource } from 'node:async_hooks';

let pinnedTick: object | undefined;

/**
 * Keeps one of the objects that Node creates for each tick alive.
 *
 * If a garbage collection finds no such object, V8 discards their hidden class. It then creates every later one on a
 * path that takes six times as long, and an HTTP request needs a dozen of them. This only affects speed, so it needs no
 * startup check.
 */
export function pinTickObjectShape(): void {
  if (pinnedTick !== undefined) return;
  process.nextTick(() => {
    pinnedTick = executionAsyncResource();
  });
}
