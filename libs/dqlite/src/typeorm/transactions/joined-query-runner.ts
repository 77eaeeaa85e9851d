/** A query runner that joins another runner's transaction. */
import type { QueryRunner } from 'typeorm';
import type { IsolationLevel } from 'typeorm/driver/types/IsolationLevel.js';
import { DqliteError } from '../../errors/index.js';
import type { EngineDriver } from '../compat/schema-query-runner.js';
import { PooledQueryRunner } from '../pooled-query-runner.js';
import type { TransactionLevel } from './transaction-level.js';
import { type TransactionScope, transactionScopes } from './transaction-scope.js';
import type { TransactionCall, TransactionWork } from './transactional-query-runner.js';

/**
 * Its own transactions are savepoints. It rejects statements once the joined transaction has ended.
 *
 * Subscribers see one runner for a whole transaction, as on TypeORM's SQLite drivers: the runner that began it.
 */
export class JoinedQueryRunner extends PooledQueryRunner {
  protected readonly host: QueryRunner;
  private readonly createdIn: TransactionScope | undefined;
  private readonly leave: () => void;

  static {
    // TypeORM replaces these properties, so a copy would not do. Its constructor sets them before there is a host.
    for (const name of ['data', 'transactionDepth']) {
      Object.defineProperty(this.prototype, name, {
        get(this: JoinedQueryRunner): unknown {
          return Reflect.get(this.host, name);
        },
        set(this: JoinedQueryRunner, value: unknown): void {
          if (this.host) Reflect.set(this.host, name, value);
        },
      });
    }
  }

  constructor(driver: EngineDriver, joined: TransactionLevel) {
    const host = joined.root.owner.runner as QueryRunner;
    super(driver, host.getReplicationMode(), host);
    this.host = host;
    if (!joined.isReadOnly) this.disableLocalReads();
    this.base = joined;
    this.dedicated = joined.connection;
    this.leave = joined.participate();
    this.isTransactionActive = true;
    this.createdIn = super.currentScope();
  }

  override async transaction<T>(work: TransactionWork<T>, call: TransactionCall): Promise<T> {
    if (!call.isDedicated) this.rejectIndependentTransaction();
    return super.transaction(work, call);
  }

  override async startTransaction(isolationLevel?: IsolationLevel): Promise<void> {
    this.rejectIndependentTransaction();
    return super.startTransaction(isolationLevel);
  }

  /**
   * On the original database, a new runner has its own connection, so its commit outlasts the enclosing transaction.
   * That does not apply in a callback that has received this runner, where it is in a transaction too.
   */
  private rejectIndependentTransaction(): void {
    if (!this.driver.rules.isPorted) return;
    if (transactionScopes.find(({ runner }) => runner === this)) return;
    throw new DqliteError('STATEMENT_REFUSED', {
      statement: 'The transaction of a new query runner',
      reason:
        "it is inside another transaction, and would be rolled back with it even after its own commit. Run it after that transaction has ended, or nest it with the callback's manager.transaction()",
    });
  }

  /** Rolls back any savepoint that this runner has left open. The connection stays with its owner. */
  override async release(): Promise<void> {
    const leftOpen = this.base?.effective.findDescendant(({ runner }) => runner === this);
    // Ignore a failure here, because the parent then fails with the same error.
    if (leftOpen) await this.rollBack(leftOpen).catch(() => undefined);
    if (this.isReleased) return;
    this.leave();
    this.dedicated = undefined;
    await super.release();
  }

  /** The scope that created this runner may be that of a nested transaction that has ended, and that it has not joined. */
  protected override currentScope(): TransactionScope | undefined {
    const scope = super.currentScope();
    return scope === this.createdIn ? undefined : scope;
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
