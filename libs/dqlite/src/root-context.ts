/**
 * Separates the async context of new work from that of the code that starts it.
 *
 * With `--no-async-context-frame`, `enterWith()` stores its value in the async resource that is running. Each call
 * therefore gets a new resource, and no other code ever runs in `root`.
 */
import { AsyncResource } from 'node:async_hooks';
import { checkNodeVersion } from './compat/node/version.js';

// Check here, because every daemon, client and data source loads this module, and depends on Node's async context.
checkNodeVersion();

/** Holds the context in which this module was loaded, before the application has started. */
const root = new AsyncResource('MicroclusterRoot');

/**
 * Calls `start` in a new context, without the caller's `AsyncLocalStorage` values. Use it to create anything that outlives
 * its caller, such as a listener, a pooled connection or a loop. Node would otherwise run all of its callbacks in the
 * caller's trace, and keep the caller's request in memory.
 *
 * A value that `start` sets with `enterWith()` reaches only its own work. A caller that awaits the result continues in its
 * own context.
 */
export function inRootContext<T>(start: () => T): T {
  return root.runInAsyncScope(inCopiedContext<T>, undefined, start);
}

/** Calls `callback` with the caller's `AsyncLocalStorage` values, but keeps those that it sets from the caller. */
export function inCopiedContext<T>(callback: () => T): T {
  return new AsyncResource('MicroclusterCall').runInAsyncScope(callback);
}
