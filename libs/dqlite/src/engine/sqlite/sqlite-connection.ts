/**
 * A connection of the embedded engine that one caller uses exclusively. It manages transactions, and holds the write
 * lock during writes.
 */
import { LastWrite } from '../../client/connection/last-write.js';
import type { CheckedConnection } from '../../client/connection/checked-connection.js';
import { SchemaChecks } from '../../client/connection/schema-checks.js';
import {
  batchOf,
  mainStatement,
  needsSavepoint,
  type Sequence,
  type SqlBatchStatement,
} from '../../client/connection/sequence.js';
import { Deadline } from '../../client/deadline.js';
import { FifoLock } from '../../client/fifo-lock.js';
import type { Statement } from '../../sql/statement.js';
import { DqliteError } from '../../errors/index.js';
import { copyParameters, type SqlParameter } from '../../values.js';
import type {
  SqlBatchOptions,
  SqlCallOptions,
  SqlConnection,
  SqlResult,
  SqlRow,
  TransactionMode,
} from '../engine.js';
import { BoundStatement } from '../../sql/rewrites/bound-statement.js';
import { checkRunOptions } from '../run-options.js';
import { type Run, runSteps } from './run-steps.js';
import { failCommit, isOutsideTransaction, isWithinTransaction } from './sqlite-errors.js';
import type { SqliteHandle } from './sqlite-handle.js';

/** A handle that is checked out of the engine's pool. */
export interface SqliteLease {
  readonly handle: SqliteHandle;
  /** The deadline of the call that acquired the handle. */
  readonly acquisition: Deadline;
  /** The database's write lock. */
  readonly writeLock: FifoLock;
  /** Whether the write lock is held for the whole lease. */
  readonly holdsWriteLock: boolean;
  /** Returns the handle to the pool. If `broken` is true, the handle is closed instead of reused. */
  returnToPool(broken: boolean): Promise<void>;
}

const BEGIN = new BoundStatement('BEGIN');
const BEGIN_IMMEDIATE = new BoundStatement('BEGIN IMMEDIATE');
const COMMIT = new BoundStatement('COMMIT');
const ROLLBACK = new BoundStatement('ROLLBACK');
const SAVEPOINT = new BoundStatement('SAVEPOINT microcluster_sequence');
const RELEASE = new BoundStatement('RELEASE microcluster_sequence');
const UNDO = new BoundStatement('ROLLBACK TO microcluster_sequence');
const NO_RESULT: SqlResult = { columns: [], rows: [], rowsAffected: 0, lastInsertId: 0 };
/**
 * A rollback waits for the statements queued before it, which each have a timeout. This exceeds the longest timeout
 * that this package sets itself, 10 minutes for a migration.
 */
const ROLLBACK_WAIT_MS = 900_000;

export class SqliteConnection implements SqlConnection {
  private state: 'idle' | 'open' | 'ended' = 'idle';
  private released = false;
  private releasing: Promise<void> | undefined;
  /** Whether settings, temporary tables or an unknown state were left on the connection. */
  private tainted = false;
  /** Whether a transaction on this connection has acquired the write lock. */
  private acquiredWriteLock = false;
  /** Serializes the use of the connection: one statement with its helper statements, or one row of a stream. */
  private readonly statementLock = new FifoLock('A statement');
  /** Counts rollbacks. A statement that was issued before a rollback must not run after it. */
  private rollbacks = 0;
  /** The streams that are still open. */
  private readonly streams = new Set<AsyncGenerator<SqlRow, void, undefined>>();
  private readonly lastWrite = new LastWrite();
  private readonly schema = new SchemaChecks();

  constructor(private readonly lease: SqliteLease) {}

  get inTransaction(): boolean {
    return this.state !== 'idle';
  }

  async run(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options: SqlCallOptions = {},
  ): Promise<SqlResult> {
    const values = copyParameters(parameters);
    checkRunOptions(options);
    const statement = new BoundStatement(sql, values);
    const { kind, beginMode } = statement.parsed;
    if (this.state !== 'ended' || kind !== 'rollback') this.assertUsable();
    if (kind === 'begin')
      await this.begin(beginMode === 'deferred' ? beginMode : 'immediate', options);
    else if (kind === 'commit') await this.commit(options);
    else if (kind === 'rollback') await this.rollback();
    else {
      return this.withinTransaction(options, (remaining) =>
        this.runNow(statement.parsed, remaining, (rest) => this.runChecked(statement, rest)),
      );
    }
    return NO_RESULT;
  }

  async batch(
    statements: readonly SqlBatchStatement[],
    options: SqlBatchOptions = {},
  ): Promise<readonly SqlResult[]> {
    const steps = batchOf(statements, options);
    if (steps === undefined) return [];
    return this.withinTransaction(options, (remaining) =>
      this.runNow(mainStatement(steps), remaining, (rest) => this.runSequence(steps, rest)),
    );
  }

  /** Other statements can use the connection between two rows, including statements from the consumer's loop. */
  async *stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options: SqlCallOptions = {},
  ): AsyncGenerator<SqlRow, void, undefined> {
    const { rollbacks } = this;
    const statement = new BoundStatement(sql, parameters);
    const rows = this.lease.handle.stream(statement, options);
    const step = (): Promise<IteratorResult<SqlRow, void>> => {
      this.lastWrite.check(statement.parsed, this.inTransaction);
      return this.detectingRollback(() => rows.next());
    };
    this.streams.add(rows);
    try {
      for (;;) {
        const next = await this.withinTransaction(options, step, rollbacks);
        if (next.done) return;
        yield next.value;
      }
    } finally {
      this.streams.delete(rows);
      await rows.return();
    }
  }

  async begin(mode: TransactionMode, options: SqlCallOptions = {}): Promise<void> {
    await this.withStatementLock(options, (remaining) => this.beginNow(mode, remaining));
  }

  async commit(options: SqlCallOptions = {}): Promise<void> {
    await this.withinTransaction(options, (remaining) => this.commitNow(remaining));
  }

  /** Cannot be canceled, because an open transaction holds the write lock. */
  async rollback(): Promise<void> {
    if (this.released) return;
    await this.withStatementLock({ deadlineMs: ROLLBACK_WAIT_MS }, () => this.rollbackNow());
  }

  /** Runs after the statements that are already queued. Later statements are rejected. */
  release(error?: Error): Promise<void> {
    this.releasing ??= this.releaseNow(error !== undefined);
    return this.releasing;
  }

  private async releaseNow(failed: boolean): Promise<void> {
    let broken = failed;
    try {
      await this.withStatementLock({ deadlineMs: ROLLBACK_WAIT_MS }, async () => {
        this.released = true;
        await this.endStreams();
        await this.rollbackNow();
      });
    } catch {
      broken = true;
    } finally {
      this.released = true;
      try {
        await this.lease.returnToPool(broken || this.tainted);
      } finally {
        this.releaseWriteLock();
      }
    }
  }

  /** Runs `use` with exclusive access to the connection. */
  private async withStatementLock<T>(
    options: SqlCallOptions,
    use: (remaining: SqlCallOptions) => Promise<T>,
  ): Promise<T> {
    return this.withLock(this.statementLock, options, use);
  }

  /**
   * Like {@link withStatementLock}, but rejects if the current transaction is rolled back during the wait.
   *
   * @param rollbacks the rollback count when the statement was issued
   */
  private async withinTransaction<T>(
    options: SqlCallOptions,
    use: (remaining: SqlCallOptions) => Promise<T>,
    rollbacks = this.rollbacks,
  ): Promise<T> {
    this.assertUsable();
    return this.withStatementLock(options, async (remaining) => {
      this.assertUsable();
      if (this.rollbacks !== rollbacks) throw transactionEnded();
      return use(remaining);
    });
  }

  /** Waits for `lock`, then calls `use` with the remaining timeout. */
  private async withLock<T>(
    lock: FifoLock,
    options: SqlCallOptions,
    use: (remaining: SqlCallOptions) => Promise<T>,
  ): Promise<T> {
    const deadline = this.deadlineOf(options);
    await lock.acquire(deadline);
    try {
      return await use(withRemainingTime(deadline, options));
    } finally {
      lock.release();
    }
  }

  private deadlineOf(options: SqlCallOptions): Deadline {
    return new Deadline(options, this.lease.handle.deadlineMs, this.lease.acquisition);
  }

  private async runNow<T>(
    { kind, taints, writes }: Statement,
    options: SqlCallOptions,
    run: (remaining: SqlCallOptions) => Promise<T>,
  ): Promise<T> {
    if (kind === 'savepoint' && this.state === 'idle') {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'A savepoint outside of a transaction',
        reason: 'begin a transaction first',
      });
    }
    if (taints) this.tainted = true;
    if (this.state === 'open') return this.detectingRollback(() => run(options));
    if (!writes) return run(options);
    const commit = (remaining: SqlCallOptions): Promise<T> => run(remaining).catch(failCommit);
    return this.lease.holdsWriteLock
      ? commit(options)
      : this.withLock(this.lease.writeLock, options, commit);
  }

  private async runChecked(statement: BoundStatement, options: SqlCallOptions): Promise<SqlResult> {
    const { parsed, parameters } = statement;
    const { handle } = this.lease;
    this.lastWrite.check(parsed, this.inTransaction);
    const result = await (this.schema.appliesTo(parsed)
      ? this.schema.run(parsed, this.checkedConnection(options), (sent) =>
          handle.run(
            sent === parsed ? statement : new BoundStatement(sent.sentSql, parameters),
            options,
          ),
        )
      : handle.run(statement, options));
    this.lastWrite.record(parsed, result);
    return result;
  }

  private checkedConnection(options: SqlCallOptions): CheckedConnection {
    const run = this.runnerWithin(options);
    return {
      inTransaction: this.state === 'open',
      run: async (sql) => (await run(new BoundStatement(sql))).rows,
      transaction: (work) => this.inSavepoint(run, work),
      abort: async () => {
        await this.rollbackNow();
        this.state = 'ended';
      },
    };
  }

  /** Runs statements that share the timeout of one call. */
  private runnerWithin(options: SqlCallOptions): Run {
    const deadline = this.deadlineOf(options);
    return (statement) => this.lease.handle.run(statement, withRemainingTime(deadline, options));
  }

  private async runSequence(steps: Sequence, options: SqlCallOptions): Promise<SqlResult[]> {
    this.lastWrite.checkSequence(steps, this.inTransaction);
    const run = this.runnerWithin(options);
    const results = await (this.state === 'open' && !needsSavepoint(steps)
      ? runSteps(steps, run)
      : this.inSavepoint(run, () => runSteps(steps, run)));
    for (const [at, { statement }] of steps.entries())
      this.lastWrite.record(statement, results[at] ?? NO_RESULT);
    return results;
  }

  /** Outside a transaction, the savepoint is the transaction. */
  private async inSavepoint<T>(run: Run, work: () => Promise<T>): Promise<T> {
    await run(SAVEPOINT);
    try {
      const result = await work();
      await run(RELEASE);
      return result;
    } catch (error) {
      await this.undoSavepoint();
      throw error;
    }
  }

  /** Ignores the caller's deadline, which may have expired. If the writes cannot be undone, the transaction must not commit. */
  private async undoSavepoint(): Promise<void> {
    const { handle } = this.lease;
    try {
      await handle.run(UNDO);
      await handle.run(RELEASE);
    } catch {
      if (this.state === 'open') this.state = 'ended';
      else await handle.run(ROLLBACK).catch((error: unknown) => this.noteFailedRollback(error));
    }
  }

  /** @returns whether the transaction may still be open, in which case the connection is not reused */
  private noteFailedRollback(error: unknown): boolean {
    if (isOutsideTransaction(error)) return false;
    this.state = 'ended';
    this.tainted = true;
    return true;
  }

  private async beginNow(mode: TransactionMode, options: SqlCallOptions): Promise<void> {
    this.assertUsable();
    if (this.state === 'open') {
      throw new DqliteError('MISUSE', {
        what: 'BEGIN',
        reason: 'the connection is in a transaction already; use a savepoint to nest transactions',
      });
    }
    this.schema.forgetEdits();
    const deadline = this.deadlineOf(options);
    if (mode === 'immediate' && !this.lease.holdsWriteLock) {
      await this.lease.writeLock.acquire(deadline);
      this.acquiredWriteLock = true;
    }
    try {
      const remaining = withRemainingTime(deadline, options);
      await this.lease.handle.run(mode === 'immediate' ? BEGIN_IMMEDIATE : BEGIN, remaining);
      this.state = 'open';
    } catch (error) {
      this.releaseWriteLock();
      throw error;
    }
  }

  private async commitNow(options: SqlCallOptions): Promise<void> {
    if (this.state === 'idle') {
      throw new DqliteError('MISUSE', { what: 'COMMIT', reason: 'no transaction is open' });
    }
    if (this.schema.hasEdits) await this.schema.beforeCommit(this.checkedConnection(options));
    await this.detectingRollback(() => this.lease.handle.run(COMMIT, options)).catch(failCommit);
    this.state = 'idle';
    this.releaseWriteLock();
  }

  /** If this fails, the transaction may still be open. The connection then keeps the write lock, and is not reused. */
  private async rollbackNow(): Promise<void> {
    if (this.state === 'idle') return;
    this.rollbacks += 1;
    await this.endStreams();
    try {
      await this.lease.handle.run(ROLLBACK);
    } catch (error) {
      if (this.noteFailedRollback(error)) throw error;
    }
    this.state = 'idle';
    this.releaseWriteLock();
  }

  /** An interrupt stays in effect while a stream is open, and would also interrupt the rollback. */
  private async endStreams(): Promise<void> {
    await Promise.all([...this.streams].map((rows) => rows.return()));
  }

  private async detectingRollback<T>(use: () => Promise<T>): Promise<T> {
    try {
      return await use();
    } catch (error) {
      if (this.state === 'open' && !(await this.isStillOpen())) this.state = 'ended';
      throw error;
    }
  }

  /**
   * Some errors abort the transaction (an interrupted write, a full disk, `OR ROLLBACK`). Later statements must then
   * fail instead of autocommitting. sqlite3 does not expose the transaction state, so this tries a second BEGIN. If
   * that fails for another reason, such as an interrupt that lasts while a stream is open, the state is unknown and
   * counts as aborted.
   */
  private async isStillOpen(): Promise<boolean> {
    try {
      await this.lease.handle.run(BEGIN);
    } catch (error) {
      return isWithinTransaction(error);
    }
    // If this fails, the rollback that the caller still has to issue ends this transaction too.
    await this.lease.handle.run(ROLLBACK).catch(() => undefined);
    return false;
  }

  private releaseWriteLock(): void {
    if (!this.acquiredWriteLock) return;
    this.acquiredWriteLock = false;
    this.lease.writeLock.release();
  }

  private assertUsable(): void {
    if (this.released) throw new DqliteError('CLOSED', { what: 'The connection' });
    if (this.state === 'ended') throw transactionEnded();
  }
}

/** The options of a call, with the remaining time as their timeout. */
function withRemainingTime(deadline: Deadline, options: SqlCallOptions): SqlCallOptions {
  return { ...options, deadlineMs: Math.max(0, Math.round(deadline.remainingMs)) };
}

function transactionEnded(): DqliteError {
  return new DqliteError('TRANSACTION_ENDED', { address: 'the embedded database' });
}
