/**
 * In `transaction()`, a statement fails only for its own reasons. In an optimistic transaction, it also fails after a
 * conflict, a failed wait for the lock, or a failed statement of `writes.add()`. The call retries or reports those
 * failures itself, so they must not end the process if the callback has not awaited the statement yet.
 */
import { TypeORMError } from 'typeorm';
import { ignoreRejections } from '../../../compat/node/unhandled-rejections.js';
import type { SqlConnection } from '../../../engine/engine.js';
import { isDqliteError } from '../../../errors/index.js';
import { performance } from '../../../timers.js';
import { type TransactionScope, transactionScopes } from '../transaction-scope.js';

/** How long after an attempt was discarded the application's own errors count as its consequence, in milliseconds. */
const OWN_ERRORS_MS = 5000;

/** When each source was recorded, on the `performance.now()` clock. */
const expected = new WeakMap<Error | SqlConnection, number>();

/**
 * Ignores the unhandled rejections that `source` causes.
 *
 * @param source an error, or the connection of an attempt that cannot commit. The latter covers all code that its
 * callback has started, which may replace the error with its own, or outlive the attempt.
 */
export function expectRejections(source: Error | SqlConnection): void {
  expected.set(source, performance.now());
  ignoreRejections(isExpected);
}

function isExpected(reason: unknown): boolean {
  return hasExpectedCause(reason, new Set()) || isInDiscardedAttempt(reason);
}

function hasExpectedCause(error: unknown, seen: Set<Error>): boolean {
  if (!(error instanceof Error) || seen.has(error)) return false;
  seen.add(error);
  const others: unknown = error instanceof AggregateError ? error.errors : [];
  const causes = [error.cause, Reflect.get(error, 'driverError'), others].flat();
  return expected.has(error) || causes.some((cause) => hasExpectedCause(cause, seen));
}

/** A callback can also start unrelated work, such as a timer, whose errors must not stay hidden. */
function isInDiscardedAttempt(reason: unknown): boolean {
  const isOfDatabase = reason instanceof TypeORMError || isDqliteError(reason);
  const isDiscarded = ({ level }: TransactionScope): boolean => {
    const at = level && expected.get(level.connection);
    return at !== undefined && (isOfDatabase || performance.now() - at < OWN_ERRORS_MS);
  };
  return transactionScopes.find(isDiscarded) !== undefined;
}
