/** A query runner that joins another runner's transaction. */
import type { IsolationLevel } from 'typeorm/driver/types/IsolationLevel.js';
import { DqliteError } from '../../errors/index.js';
import type { EngineDriver } from '../compat/schema-query-runner.js';
import { PooledQueryRunner } from '../pooled-query-runner.js';
import type { TransactionLevel } from './transaction-level.js';
import { transactionScopes } from './transaction-scope.js';
import type { TransactionCall, TransactionWork } from './transactional-query-runner.js';

/** Its own transactions are savepoints. It rejects statements once the joined transaction has ended. */
export class JoinedQueryRunner extends PooledQueryRunner {
  private readonly leave: () => void;
  private runningTransactions = 0;
  private isReleaseDeferred = false;

  constructor(driver: EngineDriver, joined: TransactionLevel) {
    super(driver, 'master');
    this.disableLocalReads();
    this.base = joined;
    this.dedicated = joined.connection;
    this.leave = joined.participate();
    this.isTransactionActive = true;
    this.transactionDepth = joined.depth;
  }

  override async transaction<T>(work: TransactionWork<T>, call: TransactionCall): Promise<T> {
    if (!call.isDedicated) this.rejectIndependentTransaction();
    this.runningTransactions += 1;
    try {
      return await super.transaction(work, call);
    } finally {
      this.runningTransactions -= 1;
      if (this.isReleaseDeferred) await this.release();
    }
  }

  override async startTransaction(isolationLevel?: IsolationLevel): Promise<void> {
    this.rejectIndependentTransaction();
    return super.startTransaction(isolationLevel);
  }

  /**
   * On the original database, a new runner has its own connection, so its commit outlasts the enclosing transaction.
   * That does not apply in a callback or a subscriber that has received this runner, where it is in a transaction too.
   */
  private rejectIndependentTransaction(): void {
    if (!this.driver.rules.hasIndependentRunners) return;
    if (transactionScopes.find(({ runner }) => runner === this)) return;
    throw new DqliteError('STATEMENT_REFUSED', {
      statement: 'The transaction of a new query runner',
      reason:
        "it is inside another transaction, and would be rolled back with it even after its own commit. Run it after that transaction has ended, or nest it with the callback's manager.transaction()",
    });
  }

  /** Rolls back any savepoint that this runner has left open. The connection stays with its owner. */
  override async release(): Promise<void> {
    // Defer the release, because a subscriber's transaction can outlive the `save()` that created this runner.
    this.isReleaseDeferred = this.runningTransactions > 0;
    if (this.isReleaseDeferred) return;
    const leftOpen = this.base?.effective.findDescendant(({ runner }) => runner === this);
    // Ignore a failure here, because the parent then fails with the same error.
    if (leftOpen) await this.rollBack(leftOpen).catch(() => undefined);
    if (this.isReleased) return;
    this.leave();
    this.dedicated = undefined;
    await super.release();
  }

  protected override beginNow(): Promise<void> {
    return rejectStatement('BEGIN');
  }

  protected override commitNow(): Promise<void> {
    return rejectStatement('COMMIT');
  }

  protected override rollbackNow(): Promise<void> {
    return rejectStatement('ROLLBACK');
  }
}

async function rejectStatement(statement: string): Promise<never> {
  throw new DqliteError('STATEMENT_REFUSED', {
    statement,
    reason:
      'the enclosing transaction ends only when its callback returns; use transaction() to nest another',
  });
}
