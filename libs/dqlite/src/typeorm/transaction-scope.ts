/**
 * The transaction that a piece of code runs in, carried by the asynchronous context. A repository that such code uses
 * takes part in the transaction, as on TypeORM's drivers with a single connection. Otherwise its write would wait for the
 * transaction, and the transaction for the write.
 */
import type { Driver } from 'typeorm';
import { PassingScopes } from './on-demand-async-storage.js';
import type { TransactionLevel } from './transaction-level.js';
import type { TransactionalQueryRunner } from './transactional-query-runner.js';

/** The function of a transaction, or a call of a subscriber. */
export interface TransactionScope {
  readonly runner: TransactionalQueryRunner;
  /** Undefined if the runner is not in a transaction. */
  level: TransactionLevel | undefined;
}

export const transactionScopes = new PassingScopes<TransactionScope>();

/** The transaction that a new query runner of `driver` joins. Read transactions are never joined. */
export function surroundingLevel(driver: Driver): TransactionLevel | undefined {
  const scope = transactionScopes.find(
    ({ runner }, isOver) =>
      !isOver && runner.driver === driver && runner.getReplicationMode() !== 'slave',
  );
  return scope?.runner.levelToJoin(scope.level);
}

/** Calls `make` as if no transaction surrounded it. */
export function outsideOfTransactions<T>(make: () => T): T {
  return transactionScopes.outside(make);
}
