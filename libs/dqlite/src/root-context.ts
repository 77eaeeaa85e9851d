/** Starts work outside the async context of the request that happens to trigger it. */
import { AsyncResource } from 'node:async_hooks';

/** Holds the context in which this module was loaded, before any request existed. */
const root = new AsyncResource('MicroclusterRoot');

/**
 * Calls `start` without the caller's `AsyncLocalStorage` values. Use it to create anything that outlives its caller,
 * such as a listener, a pooled connection or a loop. Node would otherwise run all of its callbacks in the caller's
 * trace, and keep the caller's request in memory.
 *
 * A caller that awaits the result continues in its own context.
 */
export function inRootContext<T>(start: () => T): T {
  return root.runInAsyncScope(start);
}
