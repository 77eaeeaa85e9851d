/** The part of the query runner that begins and ends transactions, and assigns each statement to one of them. */
import {
  type EntityManager,
  QueryFailedError,
  QueryResult,
  type QueryRunner,
  type ReplicationMode,
  TransactionNotStartedError,
} from 'typeorm';
import type { IsolationLevel } from 'typeorm/driver/types/IsolationLevel.js';
import { Deadline } from '../../client/deadline.js';
import { FifoLock } from '../../client/fifo-lock.js';
import type { SqlCallOptions, TransactionMode } from '../../engine/engine.js';
import { databaseErrorOf, errorAfterCommit, isDqliteError } from '../../errors/index.js';
import { CommitSharing } from './commit-sharing.js';
import { runAsTask } from './late-writes.js';
import { OperationLevel } from './operation-level.js';
import { LeasingQueryRunner } from '../leasing-query-runner.js';
import { toQueryFailedError, runWithEvents } from '../compat/query-events.js';
import type { EngineDriver } from '../compat/schema-query-runner.js';
import { scopedBroadcaster } from '../compat/scoped-broadcaster.js';
import { validateIsolationLevel } from '../compat/utilities.js';
import {
  type LevelOwner,
  transactionEnded,
  TransactionLevel,
  type DeadlineFactory,
} from './transaction-level.js';
import {
  outlivedTransaction,
  type TransactionScope,
  transactionScopes,
} from './transaction-scope.js';

/** Rollbacks ignore the caller's signal and deadline, because aborted work must be rolled back too. */
const ROLLBACK_OPTIONS: SqlCallOptions = {};
const SQLITE_AUTH = 23;

export type TransactionWork<T> = (manager: EntityManager) => Promise<T>;

export interface TransactionCall {
  readonly isolation: IsolationLevel | undefined;
  /** Whether the runner was created only for this call. */
  readonly isDedicated: boolean;
}

type TransactionEvent = Extract<
  Parameters<QueryRunner['broadcaster']['broadcast']>[0],
  `${'Before' | 'After'}Transaction${string}`
>;

export abstract class TransactionalQueryRunner extends LeasingQueryRunner {
  readonly sharing = new CommitSharing();
  /** The outermost level of this runner: the level that it began or joined. */
  protected base: TransactionLevel | undefined;
  protected readonly createDeadline: DeadlineFactory = () =>
    new Deadline(this.callOptions(), this.driver.engine.deadlineMs);
  /** Serializes the outermost `transaction()` calls on a runner that the application shares between them. */
  private outermostCalls: FifoLock | undefined;

  /** @param eventRunner the runner that subscribers receive in place of this one */
  constructor(driver: EngineDriver, mode: ReplicationMode, eventRunner?: QueryRunner) {
    super(driver, mode);
    this.broadcaster = scopedBroadcaster(this, eventRunner ?? this);
  }

  /**
   * The level that the caller's statements belong to. The asynchronous context decides, so a nested callback may use
   * its parent's manager. Code that outlives a rolled-back callback still gets that level, which rejects its
   * statements.
   */
  currentLevel(): TransactionLevel | undefined {
    const scoped = this.currentScope()?.level?.effective;
    const level = scoped === undefined || scoped.isCommitted ? this.base?.effective : scoped;
    return level && this.innermostOwn(level);
  }

  /** The level that another runner joins from inside one of this runner's scopes. */
  levelToJoin(scoped: TransactionLevel | undefined): TransactionLevel | undefined {
    const level = scoped?.joinable ?? this.base?.joinable;
    return level && this.innermostOwn(level);
  }

  /** Runs `work` in a transaction, which is nested if the caller is already in one. */
  async transaction<T>(work: TransactionWork<T>, call: TransactionCall): Promise<T> {
    const isInScope = this.currentScope() !== undefined;
    const isSibling = !isInScope && (this.outermostCalls?.taken ?? 0) > 0;
    const parent = isSibling ? undefined : this.currentLevel();
    if (parent) return this.runNested(parent, work, call);
    const needsNoLock = call.isDedicated || isInScope || this.mode === 'slave';
    const run = (): Promise<T> => this.sharing.during(() => this.runOutermost(work, call));
    if (needsNoLock) return run();
    const lock = (this.outermostCalls ??= new FifoLock(
      'Waiting for another transaction of the same query runner',
    ));
    if (!lock.tryAcquire()) await lock.acquire(this.createDeadline());
    try {
      return await run();
    } finally {
      lock.release();
    }
  }

  /** Inside a transaction, it uses a savepoint. Subscribers get no events for that, as they get none from TypeORM. */
  override atomically<T>(work: () => Promise<T>): Promise<T> {
    const parent = this.currentLevel();
    if (parent === undefined)
      return this.transaction(work, { isolation: undefined, isDedicated: false });
    return new OperationLevel(parent, () => this.callOptions()).perform(
      this,
      this.createDeadline,
      work,
    );
  }

  /**
   * Begins an immediate transaction, or a deferred one on a read-only runner. Inside a transaction, it opens a
   * savepoint.
   */
  override async startTransaction(isolationLevel?: IsolationLevel): Promise<void> {
    this.assertNotReleased();
    const isolation = this.checkedIsolation(isolationLevel);
    const parent = this.currentLevel();
    if (parent) {
      const owner = { runner: this, isExplicit: true, capturesRunner: true };
      await this.broadcast('AfterTransactionStart', await this.openSavepoint(parent, owner));
      return;
    }
    // As in TypeORM, subscribers see an active transaction from the first event on.
    this.isTransactionActive = true;
    try {
      await this.broadcast('BeforeTransactionStart', undefined);
      await this.query(this.mode === 'slave' ? 'BEGIN DEFERRED TRANSACTION' : 'BEGIN TRANSACTION');
      if (isolation === 'READ UNCOMMITTED') await this.setReadUncommitted();
    } catch (error) {
      this.isTransactionActive = this.base !== undefined;
      throw error;
    }
    await this.broadcast('AfterTransactionStart', this.base);
  }

  override async commitTransaction(): Promise<void> {
    await this.commit(this.ownLevel());
  }

  override async rollbackTransaction(): Promise<void> {
    const level = this.ownLevel();
    // A callback that rolls back its own transaction continues outside it.
    const scope = this.currentScope();
    if (scope?.level === level) scope.level = level.parent;
    await this.rollBack(level);
  }

  override async release(): Promise<void> {
    if (this.base?.owner.runner === this) this.base.discard();
    await super.release();
  }

  /** As in TypeORM, commits the transactions that this runner has begun, and releases the runner. */
  override async [Symbol.asyncDispose](): Promise<void> {
    try {
      while (this.isOwnExplicit(this.currentLevel())) await this.commitTransaction();
    } finally {
      await this.release();
    }
  }

  /** Executes BEGIN. */
  protected async beginNow(mode: TransactionMode): Promise<void> {
    if (this.currentLevel()?.isOpen === false) throw transactionEnded();
    const isReadOnly = this.mode === 'slave';
    if (!isReadOnly) {
      this.disableLocalReads();
      const outlived = outlivedTransaction(this.driver, this.createDeadline);
      if (outlived) await outlived;
    }
    const dedicated = await this.dedicatedConnection(mode === 'immediate');
    try {
      const defaults = this.sharing.beginOptions(this.dataSource.options);
      await dedicated.begin(mode, { ...defaults, ...this.callOptions() });
    } catch (error) {
      if (this.base === undefined) await this.releaseUnlessPinned();
      throw error;
    }
    this.base = new TransactionLevel(dedicated, {
      runner: this,
      isExplicit: true,
      capturesRunner: true,
      isReadOnly,
    });
    this.isTransactionActive = true;
    this.transactionDepth = 1;
  }

  /** Executes COMMIT, which includes the savepoints that this runner has left open. */
  protected async commitNow(base: TransactionLevel): Promise<void> {
    for (let level = this.innermostOwn(base); level.parent; level = level.parent) {
      await level.commit(this.createDeadline, () => Promise.resolve());
    }
    await base.commit(this.createDeadline, async () => {
      await base.connection.commit(this.callOptions());
      await this.leaveTransaction();
    });
  }

  /** Executes ROLLBACK. */
  protected async rollbackNow(base: TransactionLevel): Promise<void> {
    this.failIfUnbalanced(base);
    await base.rollBack(this.createDeadline, async () => {
      try {
        await base.connection.rollback(ROLLBACK_OPTIONS);
      } finally {
        await this.leaveTransaction();
      }
    });
  }

  protected async rollBack(level: TransactionLevel): Promise<void> {
    if (level.hasEnded) throw new TransactionNotStartedError();
    const sql = `ROLLBACK TO SAVEPOINT ${savepointOf(level)}`;
    const undo = (): Promise<void> =>
      level.rollBack(this.createDeadline, () => level.connection.run(sql, [], ROLLBACK_OPTIONS));
    try {
      await this.broadcast('BeforeTransactionRollback', level);
      await (level.parent ? this.endSavepoint(level, sql, undo) : this.query('ROLLBACK'));
    } catch (error) {
      if (databaseErrorOf(error)?.code !== 'READS_UNCONFIRMED') throw error;
      this.sharing.rollbackFailed(error);
      // Notify the subscribers, because the transaction has been rolled back despite the error.
      await this.broadcast('AfterTransactionRollback', undefined);
      throw error;
    } finally {
      // A subscriber has thrown. The savepoint must end anyway, because its parent waits for it.
      if (level.parent && !level.hasEnded) await undo();
      // So must a transaction whose reads are confirmed by its rollback.
      else if (!level.hasEnded && this.sharing.isActive)
        await this.rollbackNow(level).catch((error: unknown) => this.sharing.rollbackFailed(error));
    }
    await this.broadcast('AfterTransactionRollback', level.parent);
  }

  private async commit(level: TransactionLevel): Promise<void> {
    if (level.hasEnded) throw new TransactionNotStartedError();
    if (level.writes) await level.writes.send(true);
    await this.broadcast('BeforeTransactionCommit', level);
    try {
      if (level.parent) {
        const sql = `RELEASE SAVEPOINT ${savepointOf(level)}`;
        await this.endSavepoint(level, sql, () =>
          level.commit(this.createDeadline, () =>
            level.connection.run(sql, [], this.callOptions()),
          ),
        );
      } else {
        await this.query('COMMIT');
      }
      await this.broadcast('AfterTransactionCommit', level.parent);
    } catch (error) {
      // Wrap database errors, or the caller would retry a committed transaction. Pass other errors on, as TypeORM does.
      const isMisleading = level.isDurable && this.mode !== 'slave' && databaseErrorOf(error);
      throw isMisleading ? errorAfterCommit('The transaction', error) : error;
    }
  }

  /** Uses the public methods, as TypeORM does, because libraries wrap them. */
  private async runOutermost<T>(work: TransactionWork<T>, call: TransactionCall): Promise<T> {
    try {
      await this.startTransaction(call.isolation);
      const level = this.base;
      const result = await (level ? this.runWork(level, work) : work(this.manager));
      await this.commitTransaction();
      return result;
    } catch (error) {
      await this.rollbackTransaction().catch(() => undefined);
      throw error;
    }
  }

  private async runNested<T>(
    parent: TransactionLevel,
    work: TransactionWork<T>,
    { isolation, isDedicated }: TransactionCall,
  ): Promise<T> {
    this.checkedIsolation(isolation);
    const owner = { runner: this, isExplicit: false, capturesRunner: isDedicated };
    const level = await this.openSavepoint(parent, owner);
    const done = parent.participate();
    try {
      await this.broadcast('AfterTransactionStart', level);
      const result = await this.runWork(level, work);
      await this.commit(level);
      return result;
    } catch (error) {
      await this.rollBack(level).catch(() => undefined);
      throw error;
    } finally {
      done();
    }
  }

  /** Calls the callback of a transaction, and waits for the work that it has started. */
  private async runWork<T>(level: TransactionLevel, work: TransactionWork<T>): Promise<T> {
    const scope = { runner: this, level };
    let result: T;
    try {
      result = await transactionScopes.run(scope, async () =>
        runAsTask(scope, () => work(this.manager)),
      );
    } catch (error) {
      this.failIfUnbalanced(level);
      await level.finish(this.createDeadline).catch(() => undefined);
      throw error;
    }
    await this.asQueryError('COMMIT', level.finish(this.createDeadline));
    return result;
  }

  private async openSavepoint(
    parent: TransactionLevel,
    owner: LevelOwner,
  ): Promise<TransactionLevel> {
    void parent.writes?.send();
    const level = await this.asQueryError('SAVEPOINT', parent.nest(this.createDeadline, owner));
    try {
      await this.broadcast('BeforeTransactionStart', level);
      await this.within(level, () => this.query(`SAVEPOINT ${savepointOf(level)}`));
    } catch (error) {
      level.fail(error);
      await level.rollBack(this.createDeadline, () => Promise.resolve());
      throw error;
    }
    this.transactionDepth = level.depth;
    return level;
  }

  private async endSavepoint(
    level: TransactionLevel,
    sql: string,
    end: () => Promise<void>,
  ): Promise<void> {
    await this.within(level, () =>
      runWithEvents(this, sql, [], async () => {
        await end();
        this.transactionDepth = Math.min(this.transactionDepth, level.depth - 1);
        return new QueryResult();
      }),
    );
  }

  /** A rollback does not wait for a savepoint that this runner has left open, because only this runner could end it. */
  private failIfUnbalanced(level: TransactionLevel): void {
    if (this.innermostOwn(level) !== level) level.fail(transactionEnded());
  }

  private async leaveTransaction(): Promise<void> {
    this.isTransactionActive = false;
    this.transactionDepth = 0;
    try {
      await this.releaseUnlessPinned();
    } finally {
      this.base = undefined;
    }
  }

  /** The caller's innermost scope that uses this runner's connection. */
  protected currentScope(): TransactionScope | undefined {
    const base = this.base?.effective;
    return transactionScopes.find(
      ({ runner, level }) => runner === this || (base !== undefined && !!level?.isWithin(base)),
    );
  }

  private innermostOwn(level: TransactionLevel): TransactionLevel {
    return level.descend(({ runner, capturesRunner }) => runner === this && capturesRunner);
  }

  /** The level that `commitTransaction()` and `rollbackTransaction()` end. */
  private ownLevel(): TransactionLevel {
    const level = this.isTransactionActive ? this.currentLevel() : undefined;
    if (level?.owner.runner !== this) throw new TransactionNotStartedError();
    return level;
  }

  private isOwnExplicit(level: TransactionLevel | undefined): boolean {
    return level?.owner.runner === this && level.owner.isExplicit && !level.hasEnded;
  }

  private within<T>(level: TransactionLevel | undefined, fn: () => Promise<T>): Promise<T> {
    return transactionScopes.run({ runner: this, level }, async () => fn());
  }

  /** Calls the subscribers, whose statements belong to `level`. */
  private async broadcast(
    event: TransactionEvent,
    level: TransactionLevel | undefined,
  ): Promise<void> {
    if (this.dataSource.subscribers.length === 0) return;
    await this.within(level, () => this.broadcaster.broadcast(event));
  }

  /** Reports a failed wait as a failure of the statement that was waiting. */
  private asQueryError<T>(sql: string, wait: Promise<T>): Promise<T> {
    return wait.catch((error: unknown) => {
      throw toQueryFailedError(this, sql, [], error);
    });
  }

  private checkedIsolation(given: IsolationLevel | undefined): IsolationLevel | undefined {
    const isolation = given ?? this.dataSource.options.isolationLevel;
    validateIsolationLevel(this.driver.supportedIsolationLevels, isolation);
    return isolation;
  }

  /**
   * The pragma has no effect without a shared cache, but applications can read it back. Unpatched libdqlite 1.18.7
   * denies it.
   */
  private async setReadUncommitted(): Promise<void> {
    try {
      await this.query('PRAGMA read_uncommitted = true');
    } catch (error) {
      const cause = error instanceof QueryFailedError ? error.driverError : undefined;
      if (!isDqliteError(cause, 'SQL') || cause.sqliteCode !== SQLITE_AUTH) throw error;
    }
  }
}

/** The savepoint name that TypeORM uses at this depth. */
function savepointOf({ depth }: TransactionLevel): string {
  return `typeorm_${depth - 1}`;
}
