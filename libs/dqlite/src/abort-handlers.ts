/**
 * Lets any number of waits share one abort signal. Node keeps the listeners of a signal in a list, which it searches
 * for each addition and removal, so their cost is quadratic. Here, one listener serves a set of handlers.
 */
import { addAbortListener } from 'node:events';

interface Subscription {
  readonly handlers: Set<(reason: unknown) => void>;
  readonly listener: Disposable;
}

const subscriptions = new WeakMap<AbortSignal, Subscription>();

/**
 * Like `signal.addEventListener('abort', handler)`, but in constant time, and without a limit of listeners. As there,
 * the handler is not called if the signal has already aborted.
 *
 * @param signal `undefined` is ignored
 * @param handler receives the signal's reason, and must not throw
 */
export function addAbortHandler(
  signal: AbortSignal | undefined,
  handler: (reason: unknown) => void,
): void {
  if (signal === undefined || signal.aborted) return;
  (subscriptions.get(signal) ?? subscribe(signal)).handlers.add(handler);
}

/** Removes a handler of {@link addAbortHandler}. Does nothing if the signal does not have it. */
export function removeAbortHandler(
  signal: AbortSignal | undefined,
  handler: (reason: unknown) => void,
): void {
  if (signal === undefined) return;
  const subscription = subscriptions.get(signal);
  if (subscription?.handlers.delete(handler) !== true || subscription.handlers.size > 0) return;
  // Remove the listener, because it keeps a combined signal or a timeout signal alive.
  subscription.listener[Symbol.dispose]();
  subscriptions.delete(signal);
}

function subscribe(signal: AbortSignal): Subscription {
  const handlers: Subscription['handlers'] = new Set();
  const listener = addAbortListener(signal, () => {
    for (const handler of handlers) handler(signal.reason);
    subscriptions.delete(signal);
  });
  const subscription = { handlers, listener };
  subscriptions.set(signal, subscription);
  return subscription;
}
