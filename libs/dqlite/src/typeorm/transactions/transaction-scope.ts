/**
 * The ambient transaction: the one that the calling code runs in, tracked through the asynchronous context.
 *
 * Any repository that such code uses joins the transaction, as on TypeORM's single-connection drivers. Otherwise the
 * repository's write and the transaction would deadlock, and its reads would see another snapshot.
 */
import type { Driver, QueryRunner } from 'typeorm';
import { AsyncScopes } from '../async-scopes.js';
import type { DeadlineFactory, TransactionLevel } from './transaction-level.js';

/** A query runner whose transaction other runners can join. */
export interface ScopeRunner extends QueryRunner {
  readonly driver: Driver;
  currentLevel(): TransactionLevel | undefined;
  levelToJoin(level: TransactionLevel | undefined): TransactionLevel | undefined;
  /** Defined on the runner of an optimistic transaction. */
  takeLock?(): Promise<unknown> | undefined;
}

/** The scope of a transaction's callback, or of a call to a subscriber. */
export interface TransactionScope {
  readonly runner: ScopeRunner;
  /** Undefined if the runner is not in a transaction. */
  level: TransactionLevel | undefined;
  readonly isSubscriber?: boolean;
}

export const transactionScopes = new AsyncScopes<TransactionScope>();

/** The transaction that a new query runner of `driver` joins. */
export function ambientLevel(driver: Driver): TransactionLevel | undefined {
  const scope = ambientScope(driver);
  return scope?.runner.levelToJoin(scope.level);
}

/** Runs all of `operation` in the ambient transaction, even if the transaction's callback returns first. */
export function keepAmbientTransaction<T>(driver: Driver, operation: () => Promise<T>): Promise<T> {
  const scope = ambientScope(driver);
  if (scope === undefined) return operation();
  const result = transactionScopes.run(scope, operation);
  ambientLevel(driver)?.addPending(result);
  return result;
}

/**
 * Code that outlives a transaction's callback is independent of the transaction, but expects to see its rows. Its
 * statements therefore wait for the commit.
 *
 * @returns undefined if there is nothing to wait for
 */
export function outlivedTransaction(
  driver: Driver,
  createDeadline: DeadlineFactory,
): Promise<void> | undefined {
  if (ambientLevel(driver)) return undefined;
  const scope = transactionScopes.find((it) => it.level !== undefined && writesTo(driver, it));
  return scope?.level?.ending(createDeadline);
}

/**
 * An optimistic transaction cannot check the queries of a runner that has not joined it, such as that of
 * `readTransaction()`. If its callback uses one, it takes the write lock first, as `transaction()` would have.
 *
 * @param always whether a runner that has joined needs the lock too
 * @returns undefined if there is nothing to wait for
 */
export function lockOptimisticCaller(
  runner: ScopeRunner,
  always = false,
): Promise<unknown> | undefined {
  const scope = transactionScopes.find(
    (it, hasEnded) => !hasEnded && it.runner.takeLock !== undefined && writesTo(runner.driver, it),
  );
  if (scope?.level === undefined || scope.runner === runner) return undefined;
  const hasJoined = scope.level.connection === runner.currentLevel()?.connection;
  return hasJoined && !always ? undefined : scope.runner.takeLock?.();
}

function ambientScope(driver: Driver): TransactionScope | undefined {
  // The subscriber of a read outside a transaction stays in the transaction of its caller.
  const isReading = ({ runner, level }: TransactionScope): boolean =>
    runner.driver === driver && level?.joinable !== undefined;
  return transactionScopes.find(
    (scope, hasEnded) => !hasEnded && (writesTo(driver, scope) || isReading(scope)),
  );
}

function writesTo(driver: Driver, { runner }: TransactionScope): boolean {
  return runner.driver === driver && runner.getReplicationMode() !== 'slave';
}

/** Calls `fn` without an ambient transaction, if that transaction is read-only. */
export function outsideReadTransaction<T>(driver: Driver, fn: () => T): T {
  return ambientLevel(driver)?.isReadOnly ? withoutAmbientTransaction(fn) : fn();
}

/** Calls `fn` without an ambient transaction. */
export function withoutAmbientTransaction<T>(fn: () => T): T {
  return transactionScopes.outside(fn);
}
