/**
 * In `transaction()`, a statement fails only for its own reasons. In an optimistic transaction, it also fails after a
 * conflict, a failed wait for the lock, or a failed statement of `writes.add()`. The call retries or reports those
 * failures itself, so they must not end the process if the callback has not awaited the statement yet.
 */
import { ignoreRejections } from '../../compat/node/unhandled-rejections.js';
import type { SqlConnection } from '../../engine/engine.js';
import { type TransactionScope, transactionScopes } from '../transaction-scope.js';

const expected = new WeakSet<Error | SqlConnection>();
let isInstalled = false;

/**
 * Ignores the unhandled rejections that `source` causes.
 *
 * @param source an error, or the connection of an attempt that cannot commit. The latter covers all code that its
 * callback has started, which may replace the error with its own, or outlive the attempt.
 */
export function expectRejections(source: Error | SqlConnection): void {
  expected.add(source);
  if (isInstalled) return;
  isInstalled = true;
  ignoreRejections((reason) => hasExpectedCause(reason, new Set()) || isInDiscardedAttempt());
}

function hasExpectedCause(error: unknown, seen: Set<Error>): boolean {
  if (!(error instanceof Error) || seen.has(error)) return false;
  seen.add(error);
  const others: unknown = error instanceof AggregateError ? error.errors : [];
  const causes = [error.cause, Reflect.get(error, 'driverError'), others].flat();
  return expected.has(error) || causes.some((cause) => hasExpectedCause(cause, seen));
}

function isInDiscardedAttempt(): boolean {
  const isDiscarded = ({ level }: TransactionScope): boolean =>
    level !== undefined && expected.has(level.connection);
  return transactionScopes.findAfterEnd(isDiscarded) !== undefined;
}
