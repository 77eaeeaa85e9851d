/**
 * Exempts some promise rejections from Node.js's `unhandledRejection`, which ends the process by default.
 *
 * A library can add a handler only to its own promises, and not to those that the application derives from them, for
 * example with an async function. A listener for the event is no solution either. It would keep the process alive after
 * every other rejection too, and the application's own listeners could still exit. So this wraps `process.emit()`.
 */

let wrapper: unknown;

/**
 * Call it before each rejection, because other libraries replace `process.emit()` too.
 *
 * @param isExpected is called in the asynchronous context of the promise. It must be the same in every call.
 */
export function ignoreRejections(isExpected: (reason: unknown) => boolean): void {
  if (process.emit === wrapper) return;
  const ignored = new WeakSet<object>();
  const { emit } = process;
  const isIgnored = ([event, first, promise]: readonly unknown[]): boolean => {
    // Node.js warns if the application later handles a rejection that it has reported.
    if (event === 'rejectionHandled') return first instanceof Promise && ignored.has(first);
    if (event !== 'unhandledRejection' || !(promise instanceof Promise) || !isExpected(first))
      return false;
    ignored.add(promise);
    return true;
  };
  wrapper = function (this: unknown, ...args: unknown[]): unknown {
    return isIgnored(args) || Reflect.apply(emit, this, args);
  };
  Reflect.set(process, 'emit', wrapper);
}
