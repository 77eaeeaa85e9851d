/**
 * Implements `DqliteDataSource.optimisticTransaction()`. Each attempt is an ordinary `transaction()` on a connection that
 * postpones the write lock, so repositories, subscribers and nested transactions need no special case.
 */
import { AsyncResource } from 'node:async_hooks';
import type { EntityManager } from 'typeorm';
import type { SqlCallOptions, SqlConnection } from '../../../engine/engine.js';
import { databaseErrorOf, DqliteError, errorAfterCommit } from '../../../errors/index.js';
import type { BatchStatement } from '../../writes/batch-types.js';
import type { EngineDriver } from '../../compat/schema-query-runner.js';
import type { SqliteDataSource } from '../../compat/sqlite-data-source.js';
import { withIdleTimeout } from '../idle-timeout-connection.js';
import { PooledQueryRunner } from '../../pooled-query-runner.js';
import { currentOptions, withSqlOptions } from '../../query-options.js';
import { runAsStep } from '../late-writes.js';
import type { RetryCallOptions } from '../retry-calls.js';
import { tracedConnection } from '../../traced-engine.js';
import { transactionEnded } from '../transaction-level.js';
import { ambientLevel } from '../transaction-scope.js';
import { ContendedReads, keyOf } from './contended-reads.js';
import { expectRejections } from './expected-rejections.js';
import { OptimisticConnection } from './optimistic-connection.js';
import { QueuedWrites } from './queued-writes.js';

/** Collects the writes of an optimistic transaction. */
export interface OptimisticWrites {
  /**
   * Adds statements as `batch()` takes them. They run in order at the commit, or before the next direct write such as
   * `save()`. Until then, reads do not see them, and their entities have no generated values. A statement keeps the
   * values that it has now.
   *
   * @throws DqliteError `MISUSE` for an invalid statement, in a nested transaction, or after the callback has ended
   */
  add(...statements: readonly (BatchStatement | readonly BatchStatement[])[]): void;
}

/** The counters of one data source. A call inside another transaction is not counted. */
export interface OptimisticStats {
  attempts: number;
  conflicts: number;
  /** The attempts that have taken the write lock, at their start or later. */
  locked: number;
}

type Work<T> = (manager: EntityManager, writes: OptimisticWrites) => T | Promise<T>;

interface Host extends SqliteDataSource {
  retrying<T>(fn: () => Promise<T>, options: RetryCallOptions): Promise<T>;
}

/** After this many conflicts, or after two on one read, the callback runs under the lock. */
const MAX_CONFLICTS = 3;

const instances = new WeakMap<Host, OptimisticTransactions>();

/** Creates the state of a data source on first use. */
export function optimisticTransactionsOf(dataSource: Host): OptimisticTransactions {
  return instances.getOrInsertComputed(dataSource, () => new OptimisticTransactions(dataSource));
}

class OptimisticTransactions {
  readonly stats: OptimisticStats = { attempts: 0, conflicts: 0, locked: 0 };
  readonly #contended = new ContendedReads();

  constructor(private readonly dataSource: Host) {}

  async run<T>(work: Work<T>, options: SqlCallOptions): Promise<T> {
    const { dataSource } = this;
    if (typeof work !== 'function') {
      const reason = 'pass the callback to run in the transaction';
      throw new DqliteError('MISUSE', { what: 'optimisticTransaction()', reason });
    }
    if (ambientLevel(dataSource.driver)) {
      const runner = dataSource.driver.createQueryRunner('master');
      return withSqlOptions(options, () =>
        runAsStep(runner.driver, () => this.#transaction(runner, work)),
      );
    }
    // Never retry an unknown outcome, even if the caller reuses the options of retryableTransaction().
    return dataSource.retrying(() => this.#untilNoConflict(work), {
      ...options,
      idempotent: false,
    });
  }

  async #untilNoConflict<T>(work: Work<T>): Promise<T> {
    const { engine } = this.dataSource.driver;
    const changed = new Set<string>();
    for (let needsLock = false; ;) {
      const connection = new OptimisticConnection(engine, this.#contended, needsLock);
      this.stats.attempts += 1;
      try {
        return await this.#attempt(connection, work);
      } catch (error) {
        if (connection.conflict === undefined) throw error;
        this.stats.conflicts += 1;
        const key = keyOf(connection.conflict);
        if (changed.has(key)) this.#contended.add(key);
        needsLock = changed.has(key) || changed.add(key).size >= MAX_CONFLICTS;
      } finally {
        if (connection.locking) this.stats.locked += 1;
      }
    }
  }

  async #attempt<T>(connection: OptimisticConnection, work: Work<T>): Promise<T> {
    const runner = new OptimisticQueryRunner(this.dataSource.driver, connection);
    try {
      return await this.#transaction(runner, work, connection);
    } catch (error) {
      if (connection.isCommitted) throw errorAfterCommit('The transaction', error);
      // The callback may have thrown because its reads were inconsistent. A failure of the database needs no check.
      const cause = databaseErrorOf(error);
      if (connection.conflict === undefined && !isUnavailable(cause))
        await connection.checkReads(currentOptions());
      throw error;
    } finally {
      if (connection.conflict) runner.discard();
    }
  }

  async #transaction<T>(
    runner: PooledQueryRunner,
    work: Work<T>,
    connection?: OptimisticConnection,
  ): Promise<T> {
    Object.assign(runner, { manager: this.dataSource.createEntityManager(runner) });
    const caller = new AsyncResource('MicroclusterQueuedWrites');
    const withWrites = async (manager: EntityManager): Promise<T> => {
      const level = runner.currentLevel();
      if (level === undefined) throw transactionEnded();
      const queue = new QueuedWrites(runner, level, connection, caller);
      level.writes = queue;
      try {
        return await work(manager, { add: (...statements) => queue.add(statements.flat()) });
      } finally {
        await queue.close();
      }
    };
    try {
      return await runner.transaction(withWrites, { isolation: undefined, isDedicated: true });
    } finally {
      await runner.release();
    }
  }
}

class OptimisticQueryRunner extends PooledQueryRunner {
  readonly #connection: SqlConnection;

  constructor(
    driver: EngineDriver,
    private readonly attempt: OptimisticConnection,
  ) {
    super(driver, 'master');
    this.#connection = withIdleTimeout(tracedConnection(attempt));
    this.dedicated = this.#connection;
    attempt.onLockFailed = (error) => {
      expectRejections(error);
      this.discard();
    };
  }

  /** Records that the attempt cannot commit, whatever its callback does. */
  discard(): void {
    expectRejections(this.#connection);
  }

  override takeLock(): Promise<unknown> | undefined {
    return this.attempt.takeLock();
  }
}

function isUnavailable(error: DqliteError | undefined): boolean {
  if (error === undefined) return false;
  const codes = ['ABORTED', 'CLOSED', 'NO_LEADER', 'NOT_OPEN', 'READ_NOT_RETRIED', 'TIMEOUT'];
  return error.retry !== 'none' || codes.includes(error.code);
}
