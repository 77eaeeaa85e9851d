/** A connection that one caller uses exclusively, for statements and transactions that belong together. */
import { DqliteError, isDqliteError, LEADER_LOST } from '../errors/index.js';
import { performance } from '../timers.js';
import { copyParameters, type SqlParameter } from '../values.js';
import { BEGIN_BRIEF_EXCLUSIVE } from './connection/brief-transaction.js';
import type { DqliteConnection } from './connection/connection.js';
import type { QueryResult } from './connection/exchanges.js';
import { rowsOf } from './connection/result-stream.js';
import type { StreamedRow } from './connection/row-buffer.js';
import {
  type BatchMode,
  batchOf,
  mainStatement,
  type SqlBatchStatement,
  type StepResult,
} from './connection/sequence.js';
import type { SqlSession } from './connection/sql-session.js';
import type { ExecResult } from './connection/statement-runner.js';
import { BEGIN_SHARED, EXCLUSIVE_GRANT, type Grant } from './connection/write-queue.js';
import { Deadline } from './deadline.js';
import type { FifoLock } from './fifo-lock.js';
import { laneOf, type LeaderPool, type PooledConnection } from './leader/leader-pool.js';
import { classifyLostRead } from './leader/lost-reads.js';
import { retrying } from './leader/retry.js';
import type { StatementOptions } from './leader/statement-options.js';
import type { TermCheck } from './leader/term-check.js';
import { type LeaseAttempt, LeaseConfirmation } from './lease-confirmation.js';
import { LeaseWriteLock } from './lease-write-lock.js';
import { BorrowedReads, type BorrowedRead } from './local/borrowed-reads.js';
import type { LocalPool } from './local/local-pool.js';
import { localRead, type LocalRead } from './local/read-options.js';
import type { ConnectionUse, UseOption } from './pool-slots.js';
import { classify, type Statement } from '../sql/statement.js';

/** The lease's dependencies on its client. */
export interface LeaseHost {
  readonly pool: LeaderPool;
  readonly local: LocalPool;
  /** The client's write lock for this database. */
  readonly writers: FifoLock;
  readonly terms: TermCheck;
  /** The default timeout of a call, in milliseconds. */
  readonly deadlineMs: number;
  retried(error: DqliteError): void;
  /** Called when an application transaction begins or ends. */
  transactionChanged(isOpen: boolean): void;
}

/** Begins a transaction at the `local` level. A plain BEGIN may be followed by writes, so it ignores that level. */
const BEGIN_LOCAL = 'BEGIN TRANSACTION local_read';

/** A statement or a batch to run, and the function that sends it. */
interface LeaseCall<T> extends Pick<LeaseAttempt, 'statement' | 'deadline' | 'options'> {
  readonly send: (session: SqlSession) => Promise<T>;
}

/**
 * Uses one connection until {@link release}. Outside a transaction, a statement is retried when that is safe, on
 * another connection if necessary. Inside a transaction, a statement is retried only if the database was busy.
 *
 * A lease holds the client's write lock from its first write until commit, rollback or release. Other writers of this
 * client wait for that lock. With a shared commit, they wait in the leader's queue instead.
 */
export class ClientLease {
  readonly #host: LeaseHost;
  readonly #acquisition: Deadline | undefined;
  #pooled: PooledConnection | undefined;
  readonly #writeLock: LeaseWriteLock;
  readonly #confirmation: LeaseConfirmation;
  #isReleased = false;
  /** Whether the final COMMIT was issued, after which all statements are rejected. */
  #isFinishing = false;
  /** Concurrent statements share one wait for a connection. */
  #pendingConnection: Promise<PooledConnection> | undefined;
  #running = 0;
  #runningWrites = 0;
  /** Whether a read may need the current connection for `last_insert_rowid()` or `changes()`. */
  #hasWritten = false;
  #localTransaction: symbol | undefined;
  #borrowed: BorrowedReads | undefined;
  readonly #isInternal: boolean;
  readonly #use: ConnectionUse;
  #isTransactionReported = false;

  /** @internal Created by `DqliteClient.acquire`. */
  constructor(
    host: LeaseHost,
    pooled: PooledConnection | undefined,
    holdsWriteLock: boolean,
    { internal = false, use = 'lease' }: StatementOptions & UseOption = {},
    acquisition?: Deadline,
  ) {
    this.#host = host;
    this.#acquisition = acquisition;
    this.#isInternal = internal;
    this.#use = use;
    this.#pooled = pooled;
    pooled?.connection.session.forgetLastWrite();
    this.#confirmation = new LeaseConfirmation(host.terms, (connection) => {
      const isUnused = !this.#isPinned && this.#running === 0;
      if (isUnused && this.#pooled?.connection === connection) this.#releaseConnection();
    });
    this.#writeLock = new LeaseWriteLock(host.writers, holdsWriteLock, () => this.#isReleased);
  }

  /** Whether a transaction is open, or was aborted by an error and still needs a rollback. */
  get inTransaction(): boolean {
    return this.#status !== 'none';
  }

  /** Begins a transaction. An immediate transaction, the default, acquires the write lock first. */
  async begin(
    mode: 'immediate' | 'deferred' = 'immediate',
    options?: StatementOptions,
  ): Promise<void> {
    await this.exec(this.#beginSql(mode, options), [], options);
  }

  #beginSql(mode: 'immediate' | 'deferred', options: StatementOptions | undefined): string {
    if (mode !== 'immediate') return options?.consistency === 'local' ? BEGIN_LOCAL : 'BEGIN';
    if (this.#isInternal) return BEGIN_BRIEF_EXCLUSIVE;
    return options?.sharedCommit === true ? BEGIN_SHARED : 'BEGIN IMMEDIATE';
  }

  commit(options?: StatementOptions): Promise<void> {
    const commit = (): Promise<unknown> => this.exec('COMMIT', [], options);
    return this.#confirmation.commit(this.#deadline(options), commit);
  }

  /** @internal Commits and rejects all later statements, which would otherwise autocommit outside the transaction. */
  async commitAndFinish(options?: StatementOptions): Promise<void> {
    const committed = this.commit(options);
    this.#isFinishing = true;
    await committed;
  }

  /**
   * Rolls the transaction back. Also succeeds if an error or a lost connection has already rolled it back.
   *
   * @throws DqliteError `READS_UNCONFIRMED` if the transaction may have read stale data, or writes of a shared commit
   * that were never committed. It is rolled back in that case too.
   */
  rollback(options?: StatementOptions): Promise<void> {
    return this.#confirmation.rollBack(() => this.#rollBackAfterEarlierCommits(options));
  }

  async #rollBackAfterEarlierCommits(options: StatementOptions | undefined): Promise<void> {
    const connection = this.#pooled?.connection;
    if (connection === undefined || !this.#grant.isProvisional) return this.#rollBack(options);
    try {
      // The leader responds when the earlier transactions are committed.
      await this.exec('ROLLBACK', [], options);
    } catch (cause) {
      connection.close();
      await this.#rollBack(options);
      throw new DqliteError('READS_UNCONFIRMED', { address: connection.address }, { cause });
    }
  }

  /** @internal Like {@link commitAndFinish}. Without provisional reads, it also rejects the statements that are waiting. */
  async rollbackAndFinish(): Promise<void> {
    const rolledBack = this.#grant.isProvisional
      ? this.rollback()
      : this.#confirmation.rollBack(async () => {
          await this.#pooled?.connection.session.release();
          this.#afterStatement('rollback');
        });
    this.#isFinishing = true;
    await rolledBack;
  }

  async #rollBack(options: StatementOptions | undefined): Promise<void> {
    if (this.#pooled?.connection.closed === true) {
      this.#releaseConnection();
      this.#afterStatement('rollback');
      return;
    }
    if (this.inTransaction) await this.exec('ROLLBACK', [], options);
  }

  /** Runs one statement that returns no rows. */
  async exec(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): Promise<ExecResult> {
    const values = copyParameters(parameters);
    const statement = classify(sql);
    const deadline = this.#deadline(options);
    const send = (session: SqlSession) => session.exec(statement, values, deadline);
    return this.#runAnywhere({ statement, deadline, options, send });
  }

  /** Runs one statement and collects its rows. */
  async query(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): Promise<QueryResult> {
    const values = copyParameters(parameters);
    const statement = classify(sql);
    const deadline = this.#deadline(options);
    const send = (session: SqlSession) => session.query(statement, values, deadline);
    return this.#runAnywhere({ statement, deadline, options, send });
  }

  async #runAnywhere<T>(call: LeaseCall<T>): Promise<T> {
    const { result, release } = await this.#start(call, false);
    release?.();
    return result;
  }

  /** Like `DqliteClient.batch()`. Inside a transaction, a failure undoes only the batch. */
  async batch(
    statements: readonly SqlBatchStatement[],
    options?: StatementOptions & BatchMode,
  ): Promise<readonly StepResult[]> {
    const steps = batchOf(statements, options);
    if (steps === undefined) return [];
    const deadline = this.#deadline(options);
    const send = (session: SqlSession) => session.sequence(steps, deadline);
    return this.#runAnywhere({ statement: mainStatement(steps), deadline, options, send });
  }

  /** Runs one statement and yields its rows as they arrive. The timeout applies to each wait for more rows. */
  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): AsyncGenerator<StreamedRow, void, undefined> {
    return rowsOf(this.streamParts(sql, copyParameters(parameters), options));
  }

  /** Like {@link stream}, but yields the rows in the chunks in which they arrive. */
  async *streamParts(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): AsyncGenerator<QueryResult, void, undefined> {
    const statement = classify(sql);
    if (statement.writes || !statement.useQuery) {
      yield await this.query(sql, parameters, options);
      return;
    }
    const deadline = this.#deadline(options);
    // The query can be retried until the first rows arrive, because the caller has not seen any yet.
    const send = async (session: SqlSession) => {
      const rows = session.stream(statement, parameters, deadline);
      return { rows, first: await rows.next() };
    };
    const { result, release } = await this.#start({ statement, deadline, options, send }, true);
    const { rows, first } = result;
    try {
      if (first.done === true) return;
      yield first.value;
      yield* rows;
    } finally {
      await rows.return().finally(release);
    }
  }

  /**
   * Returns the connection to the pool and rolls back any open transaction. Idempotent; never throws.
   *
   * @param error the error that ended the work. If it is not a `DqliteError` and no transaction is open, the connection
   * is closed instead of reused.
   */
  async release(error?: unknown): Promise<void> {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#borrowed?.close();
    const connection = this.#pooled?.connection;
    if (connection !== undefined && !connection.closed) {
      const isFailed = error !== undefined && !isDqliteError(error);
      if (connection.transactionStatus === 'none' && isFailed) connection.close();
      else await connection.session.release();
    }
    this.#releaseConnection();
    this.#reportTransaction();
    this.#writeLock.release();
  }

  #deadline(options: StatementOptions | undefined): Deadline {
    return new Deadline(options, this.#host.deadlineMs, this.#acquisition);
  }

  get #status(): 'none' | 'open' | 'ended' {
    return this.#pooled?.connection.transactionStatus ?? 'none';
  }

  get #grant(): Grant {
    return this.#pooled?.connection.session.transaction.grant ?? EXCLUSIVE_GRANT;
  }

  get #transaction(): symbol | undefined {
    return this.#pooled?.connection.transaction;
  }

  /** A statement that has waited must not run after its transaction has ended, or on a connection that was returned. */
  #requireUnchanged(connection: DqliteConnection, transaction: symbol | undefined): void {
    const { address } = connection;
    if (transaction !== undefined && this.#transaction !== transaction)
      throw new DqliteError('TRANSACTION_ENDED', { address });
    if (this.#isReleased) throw new DqliteError('CLOSED', { what: 'The lease' });
    if (this.#pooled?.connection !== connection) throw new DqliteError('NOT_LEADER', { address });
  }

  /** Whether the connection has state that a replacement would lack: a transaction, settings or temporary tables. */
  get #isPinned(): boolean {
    return this.inTransaction || this.#pooled?.connection.isTainted === true;
  }

  /** Whether the next statement depends on nothing that the current connection has done or is doing. */
  get #isIndependent(): boolean {
    const isBusy = this.#running > 0 || this.#pooled?.connection.session.isIdle === false;
    const isOver = this.#isReleased || this.#isFinishing;
    return !(isBusy || isOver || this.#isPinned || this.#hasWritten || this.#writeLock.isHeld);
  }

  /** Tries the local copy first, if the statement and the options allow that. Later statements wait for such a read. */
  #start<T>(call: LeaseCall<T>, isStream: boolean): Promise<BorrowedRead<T>> {
    const { statement, deadline, options, send } = call;
    const run = async () => ({ result: await this.#run(call, isStream) });
    const read = statement.kind === 'read' ? localRead(options, deadline) : undefined;
    if (read === undefined || !this.#isIndependent)
      return this.#borrowed?.isBusy === true ? this.#borrowed.inOrder(deadline, run) : run();
    const borrowed = (this.#borrowed ??= new BorrowedReads(this.#host.local));
    return borrowed.inOrder(deadline, async () => {
      // Read locally only in an independent lease, because an earlier statement may have written in the meantime.
      const use = isStream ? 'stream' : 'statement';
      const local = this.#isIndependent
        ? await borrowed.run(statement, read, send, use)
        : undefined;
      return local ?? run();
    });
  }

  async #run<T>(
    { statement, deadline, options, send }: LeaseCall<T>,
    isStream: boolean,
  ): Promise<T> {
    if (this.#isReleased || this.#isFinishing)
      throw new DqliteError('CLOSED', { what: 'The lease' });
    const isPinned = this.#isPinned;
    const transaction = this.#transaction;
    const { local } = this.#host;
    const beginsLocal = statement.sql === BEGIN_LOCAL;
    const isRead = (beginsLocal || statement.kind === 'read') && !this.inTransaction;
    const read = isRead ? localRead(options, deadline) : undefined;
    const copyFor = beginsLocal && this.#isIndependent ? read : undefined;
    if (copyFor !== undefined) this.#releaseConnection();
    const isLinearizable = options?.consistency !== 'leader' && !this.inTransaction;
    const idempotent = options?.idempotent;
    const isWrite = statement.writes && statement.kind !== 'commit';
    if (isWrite) this.#beforeWrite();
    if (isWrite && !this.#grant.isShared) await this.#writeLock.acquire(deadline);
    const what = 'A statement of a lease';
    const onRetry = (error: DqliteError): void => this.#host.retried(error);
    const mayRetry = (error: DqliteError): boolean => !isPinned || error.code === 'BUSY';
    this.#running++;
    if (isWrite) this.#runningWrites++;
    try {
      return await retrying({ deadline, what, idempotent, onRetry, mayRetry }, async () => {
        const connection = await this.#connection(deadline, copyFor);
        try {
          const needsCheck = read ? local.needsTermCheck(read, connection) : isLinearizable;
          const attempt = { statement, connection, deadline, options, needsCheck, isStream };
          const result = await this.#confirmation.run(attempt, () => {
            this.#requireUnchanged(connection, transaction);
            const sentAt = performance.now();
            return send(connection.session).catch((error: unknown) => {
              throw classifyLostRead(error, { statement, connection, deadline, sentAt });
            });
          });
          if (beginsLocal) this.#localTransaction = connection.transaction;
          if (read !== undefined || connection.isLocal || options?.advancesLocalReads)
            local.answered(connection);
          return result;
        } catch (error) {
          if (!isPinned) this.#discardIfLost(error);
          throw error;
        }
      });
    } finally {
      this.#running--;
      if (isWrite) this.#runningWrites--;
      this.#afterStatement(statement.kind);
    }
  }

  #beforeWrite(): void {
    if (this.#localTransaction !== undefined && this.#localTransaction === this.#transaction) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'A write in a deferred transaction',
        reason:
          "at the consistency level 'local', it can only read; begin an immediate transaction instead",
      });
    }
    this.#hasWritten = true;
  }

  /**
   * Returns the current connection. Outside a transaction, a lost connection is replaced.
   *
   * @param copyFor a transaction that is beginning, and may use the local copy
   */
  async #connection(deadline: Deadline, copyFor: LocalRead | undefined): Promise<DqliteConnection> {
    if (this.#isReleased) throw new DqliteError('CLOSED', { what: 'The lease' });
    if (this.#pooled?.connection.closed === true && !this.#isPinned) this.#releaseConnection();
    if (this.#pooled === undefined) {
      this.#pendingConnection ??= this.#waitForConnection(deadline, copyFor);
      this.#pooled = await this.#pendingConnection;
    }
    return this.#pooled.connection;
  }

  async #waitForConnection(
    deadline: Deadline,
    copyFor: LocalRead | undefined,
  ): Promise<PooledConnection> {
    try {
      const copy = copyFor && (await this.#host.local.acquire(copyFor, this.#use));
      const pooled =
        copy ??
        (await this.#host.pool.acquire(
          deadline,
          laneOf(this.#writeLock.isHeld, this.#isInternal),
          this.#use,
        ));
      pooled.connection.session.forgetLastWrite();
      if (!this.#isReleased) return pooled;
      pooled.release();
      throw new DqliteError('CLOSED', { what: 'The lease' });
    } finally {
      this.#pendingConnection = undefined;
    }
  }

  /**
   * Discards the connection if the error made it unusable, so that the next attempt gets another. Not for use in a
   * transaction.
   */
  #discardIfLost(error: unknown): void {
    if (!isDqliteError(error, 'READ_NOT_RETRIED', 'OUTCOME_UNKNOWN', ...LEADER_LOST)) return;
    const address = this.#pooled?.connection.address;
    this.#releaseConnection();
    if (address !== undefined) this.#host.pool.evict(address);
  }

  /**
   * Releases the write lock as soon as there are no uncommitted writes. A shared transaction releases it once it has
   * begun, so that the next writer is already in the leader's queue when it commits.
   */
  #afterStatement(kind: Statement['kind']): void {
    this.#reportTransaction();
    const mayRelease = this.#writeLock.isHeld && this.#grant.isShared;
    if (mayRelease && this.#pooled?.tryMarkSharing() === true) this.#writeLock.release();
    if (this.inTransaction) return;
    if (this.#pooled?.connection.isLocal === true && this.#running === 0) this.#releaseConnection();
    if (kind === 'commit' || kind === 'rollback') this.#writeLock.isKept = false;
    if (!this.#writeLock.isKept && this.#runningWrites === 0) this.#writeLock.release();
  }

  #reportTransaction(): void {
    if (this.#isInternal || this.inTransaction === this.#isTransactionReported) return;
    this.#isTransactionReported = this.inTransaction;
    this.#host.transactionChanged(this.inTransaction);
  }

  #releaseConnection(): void {
    this.#pooled?.release();
    this.#pooled = undefined;
    this.#hasWritten = this.#runningWrites > 0;
  }
}
