/**
 * The ambient transaction: the one that the calling code runs in, tracked through the asynchronous context.
 *
 * Any repository that such code uses joins the transaction, as on TypeORM's single-connection drivers. Otherwise the
 * repository's write and the transaction would deadlock.
 */
import type { Driver, QueryRunner } from 'typeorm';
import { OnDemandAsyncStorage } from './on-demand-async-storage.js';
import type { TransactionLevel } from './transaction-level.js';

/** A query runner whose transaction other runners can join. */
export interface ScopeRunner extends QueryRunner {
  readonly driver: Driver;
  currentLevel(): TransactionLevel | undefined;
  levelToJoin(level: TransactionLevel | undefined): TransactionLevel | undefined;
}

/** The scope of a transaction's callback, or of a call to a subscriber. */
export interface TransactionScope {
  readonly runner: ScopeRunner;
  /** Undefined if the runner is not in a transaction. */
  level: TransactionLevel | undefined;
}

export const transactionScopes = new OnDemandAsyncStorage<TransactionScope>();

/** The transaction that a new query runner of `driver` joins. Read transactions are never joined. */
export function ambientLevel(driver: Driver): TransactionLevel | undefined {
  const scope = transactionScopes.find(
    ({ runner }, hasEnded) =>
      !hasEnded && runner.driver === driver && runner.getReplicationMode() !== 'slave',
  );
  return scope?.runner.levelToJoin(scope.level);
}

/** Calls `fn` without an ambient transaction. */
export function withoutAmbientTransaction<T>(fn: () => T): T {
  return transactionScopes.outside(fn);
}
