/** The TypeORM data source. It behaves the same on replicated dqlite and on embedded sqlite3. */
import {
  type DataSource,
  EntityManager,
  type InsertResult,
  MigrationExecutor,
  type ObjectLiteral,
  type QueryRunner,
} from 'typeorm';
import { DqliteError } from '../errors/index.js';
import { type DqliteDataSourceOptions, parseOptions } from './data-source-options.js';
import type { SqlCallOptions, SqlEngine } from '../engine/engine.js';
import { runBatch } from './writes/batch.js';
import { parseBatch } from './writes/batch-input.js';
import type { BatchResults, BatchStatement } from './writes/batch-types.js';
import { addOverrides } from './compat/overrides.js';
import { poseAsDataSource, SqliteDataSource } from './compat/sqlite-data-source.js';
import { trackCacheCalls } from './compat/unawaited-operations.js';
import {
  optimisticTransactionsOf,
  type OptimisticWrites,
} from './transactions/optimistic/optimistic-transactions.js';
import { PooledQueryRunner } from './pooled-query-runner.js';
import { suggestPortedFrom } from './choose-rules.js';
import { currentOptions, withSqlOptions } from './query-options.js';
import { runAsStep } from './transactions/late-writes.js';
import { retryCalls, type RetryCallOptions } from './transactions/retry-calls.js';
import { AmbientTransactionManager } from './transactions/ambient-transaction-manager.js';
import { afterQueuedWrites } from './transactions/optimistic/after-queued-writes.js';
import {
  ambientLevel,
  keepAmbientTransaction,
  withoutAmbientTransaction,
} from './transactions/transaction-scope.js';

/** TypeORM's type for the raw result of a statement. */
type RawResult = InsertResult['raw'];

/**
 * A `DataSource` that works with TypeORM and the libraries built on it.
 *
 * Every transaction has a dedicated connection. Write transactions acquire the write lock when they begin, so they run
 * one at a time. Columns are declared so that dqlite returns the stored values unchanged. A failed statement rejects
 * with TypeORM's `QueryFailedError`, whose `driverError` is a `DqliteError`.
 *
 * If the installed TypeORM has changed a private API that this class relies on, the constructor or `initialize()`
 * throws a `DqliteError` with the code `INCOMPATIBLE_DEPENDENCY`.
 *
 * @example
 * constructor(private readonly database: DqliteDataSource) {}
 *
 * count() {
 *   return this.database.withOptions({ consistency: 'local' }, () => this.database.manager.count(Note));
 * }
 */
export class DqliteDataSource extends SqliteDataSource {
  private readonly sharedOptions: Omit<DqliteDataSourceOptions, 'engine'>;

  constructor({ engine, ...options }: DqliteDataSourceOptions) {
    super(options, engine, parseOptions(options));
    this.sharedOptions = options;
  }

  override async initialize(): Promise<this> {
    trackCacheCalls(this);
    await super.initialize();
    suggestPortedFrom(this);
    return this;
  }

  /**
   * Creates a data source with the same entities and options on another engine, for example on a copy of the database.
   * Active record entities stay bound to this data source, and the new one has no subscribers.
   */
  onEngine(engine: SqlEngine): DqliteDataSource {
    const other = new DqliteDataSource({ ...this.sharedOptions, subscribers: [], engine });
    other.metadataSource = this;
    return other;
  }

  /**
   * Builds the entities' metadata before the database is open, so that repositories can be created and injected. Their
   * queries reject with the `DqliteError` `NOT_OPEN` until `initialize()` has opened the database.
   */
  async buildMetadatasEarly(): Promise<this> {
    await this.buildMetadatas();
    return this;
  }

  /** Whether the calling code runs inside the callback of a transaction, even a read-only one, so that its queries join it. */
  get isInTransaction(): boolean {
    return ambientLevel(this.driver) !== undefined;
  }

  /**
   * Runs `fn`, and applies `options` to every statement that it issues through any repository, builder or transaction.
   *
   * @param options `signal` and `deadlineMs`, which counts from now, interrupt the running statement. `consistency`
   * applies to statements outside a transaction, and to transactions that begin within `fn`. So do `maxStalenessMs`,
   * `sharedCommit` and `priority`.
   */
  withOptions<T>(options: SqlCallOptions, fn: () => T): T {
    return withSqlOptions(options, fn);
  }

  /**
   * Runs the statements as `transaction()` would, and returns the result of each. Unless they call a subscriber or a
   * listener, there is no round trip between them. Inside `transaction()`, a batch is a nested transaction.
   *
   * @param options as for {@link withOptions}
   * @throws DqliteError `UNEXPECTED_ROW_COUNT` if a statement misses its `expectAffected`, or `QueryFailedError` if it
   * fails. Both have its index in `statementIndex`. Any error after the commit is `FAILED_AFTER_COMMIT`.
   */
  batch<const Statements extends readonly BatchStatement[]>(
    statements: Statements,
    options?: SqlCallOptions,
  ): Promise<BatchResults<Statements>>;
  async batch(
    statements: readonly BatchStatement[],
    options: SqlCallOptions = {},
  ): Promise<unknown[]> {
    if ('expectAffected' in options) {
      const reason = "put 'expectAffected' on a statement, not in the options";
      throw new DqliteError('MISUSE', { what: 'batch()', reason });
    }
    const inputs = parseBatch(statements, this.driver);
    const runner = this.driver.createQueryRunner(
      inputs.some((it) => it.writes) ? 'master' : 'slave',
    );
    Object.assign(runner, { manager: this.createEntityManager(runner) });
    try {
      return await withSqlOptions(options, () =>
        runAsStep(this.driver, () =>
          afterQueuedWrites(this.driver, runner, () => runBatch(runner, inputs)),
        ),
      );
    } finally {
      await runner.release();
    }
  }

  /**
   * Runs a read-only transaction, which sees one snapshot and does not wait for writers. Every query in `fn` joins it,
   * and writes are rejected. Inside a write transaction, it sees only committed data.
   *
   * @param options as for {@link withOptions}
   */
  async readTransaction<T>(
    fn: (manager: EntityManager) => Promise<T>,
    options: SqlCallOptions = {},
  ): Promise<T> {
    const ambient = ambientLevel(this.driver);
    if (ambient?.isReadOnly) {
      // Use no savepoint, because there is nothing to undo, and it would block the other queries of the transaction.
      const { manager } = ambient.root.owner.runner as QueryRunner;
      return keepAmbientTransaction(this.driver, async () =>
        withSqlOptions(options, () => fn(manager)),
      );
    }
    const runner = withoutAmbientTransaction(() => this.createQueryRunner('slave'));
    try {
      return await withSqlOptions(options, () => runner.manager.transaction(fn));
    } finally {
      await runner.release();
    }
  }

  /**
   * Runs a transaction, and retries it if it certainly had no effect, as after a failover or a conflict with another
   * writer. Inside another transaction it runs only once, because only the outermost transaction can recover from these
   * failures.
   *
   * @param fn may be called several times, so it should have no side effects outside the database
   * @param options as for {@link withOptions}, for all attempts together. With `idempotent`, a transaction whose
   * outcome is unknown is retried too. The default deadline is the engine's.
   * @returns the result of the attempt that committed
   * @throws the error of the last attempt, or of an earlier attempt whose outcome is unknown
   */
  retryableTransaction<T>(
    fn: (manager: EntityManager) => Promise<T>,
    options: RetryCallOptions = {},
  ): Promise<T> {
    const attempt = (): Promise<T> => this.transaction(fn);
    return ambientLevel(this.driver)
      ? withSqlOptions(options, attempt)
      : this.retrying(attempt, options);
  }

  /**
   * Runs a serializable transaction that reads without the write lock. The commit repeats the reads, and calls `fn` again
   * if a result has changed. Under contention, `fn` runs under the lock. Like {@link retryableTransaction}, it also
   * retries after a failover. Inside another transaction, it runs once as a nested transaction.
   *
   * Only the queries that `fn` runs through this data source are checked. A value from a cache, from a DataLoader, or
   * from before the call is not.
   *
   * @param fn may be called several times, and with inconsistent reads, so it must have no side effects. It passes its
   * writes to `writes.add()`. A direct write, such as `save()`, takes the lock until the commit.
   * @param options as for {@link withOptions}, for all attempts together. The default deadline is the engine's.
   * @returns the result of the attempt that committed
   * @throws the error of `fn` if its reads were consistent, or the errors of {@link batch}
   *
   * @example
   * await database.optimisticTransaction(async (manager, writes) => {
   *   const { stock } = await manager.findOneByOrFail(Product, { id });
   *   if (stock < 1) throw new ConflictException();
   *   writes.add(manager.createQueryBuilder().update(Product).set({ stock: stock - 1 }).where({ id }));
   * });
   */
  optimisticTransaction<T>(
    fn: (manager: EntityManager, writes: OptimisticWrites) => T | Promise<T>,
    options: SqlCallOptions = {},
  ): Promise<T> {
    return optimisticTransactionsOf(this).run(fn, options);
  }

  /**
   * Calls `fn`, and retries it while it fails with a database error that guarantees that the failed statement had no
   * effect.
   *
   * @param fn must tolerate the writes that an earlier attempt has committed
   * @param options as for {@link retryableTransaction}
   */
  async retrying<T>(fn: () => Promise<T>, options: RetryCallOptions = {}): Promise<T> {
    const { deadlineMs = this.driver.engine.deadlineMs } = currentOptions();
    return retryCalls(fn, options, deadlineMs);
  }

  /**
   * Like TypeORM's method, but rejects statements that change a connection's state, because the next call may use
   * another connection.
   */
  override async query<T = RawResult>(
    sql: string,
    parameters: unknown[] | ObjectLiteral = [],
    queryRunner?: QueryRunner,
  ): Promise<T> {
    if (queryRunner !== undefined) return super.query<T>(sql, parameters, queryRunner);
    const runner = this.createQueryRunner();
    if (runner instanceof PooledQueryRunner) runner.isSingleUse = true;
    try {
      return await super.query<T>(sql, parameters, runner);
    } finally {
      await runner.release();
    }
  }

  override createEntityManager(queryRunner?: QueryRunner): EntityManager {
    return addOverrides(
      super.createEntityManager(queryRunner),
      EntityManager,
      AmbientTransactionManager,
    );
  }

  /**
   * Like TypeORM's method, but turns foreign keys off before the transaction begins. SQLite ignores that setting inside
   * one.
   */
  override async undoLastMigration(
    options: Parameters<DataSource['undoLastMigration']>[0] = {},
  ): Promise<void> {
    const runner = this.createQueryRunner();
    try {
      await runner.beforeMigration();
      const executor = new MigrationExecutor(this, runner);
      executor.transaction = options.transaction ?? 'all';
      executor.fake = options.fake ?? false;
      await executor.undoLastMigration();
      await runner.afterMigration();
    } finally {
      await runner.release();
    }
  }
}

poseAsDataSource(DqliteDataSource);
