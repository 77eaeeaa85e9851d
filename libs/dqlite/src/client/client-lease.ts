/** A connection of the client in one user's hands: statements and transactions that belong together. */
import { DqliteError, isDqliteError } from '../errors/index.js';
import { performance } from '../timers.js';
import type { SqlParameter } from '../values.js';
import { BEGIN_BRIEF } from './connection/brief-transaction.js';
import type { DqliteConnection } from './connection/connection.js';
import type { QueryResult } from './connection/exchanges.js';
import { rowsOf } from './connection/result-stream.js';
import type { StreamedRow } from './connection/row-buffer.js';
import { sequenceOf, type SequenceResult, type SqlStatement } from './connection/sequence.js';
import type { SqlSession } from './connection/sql-session.js';
import type { ExecResult } from './connection/statement-runner.js';
import type { Deadline } from './deadline.js';
import type { FifoLock } from './fifo-lock.js';
import { laneOf, type LeaderPool, type PooledConnection } from './leader/leader-pool.js';
import { classifyLostRead } from './leader/lost-reads.js';
import type { ReadBarrier } from './leader/read-barrier.js';
import { retrying } from './leader/retry.js';
import type { StatementOptions } from './leader/statement-options.js';
import { classify, type Statement } from './sql/statement.js';

/** What a lease needs of its client. */
export interface LeaseHost {
  readonly pool: LeaderPool;
  /** The database's queue of writers. */
  readonly writers: FifoLock;
  readonly barrier: ReadBarrier;
  deadline(options: StatementOptions | undefined): Deadline;
  retried(error: DqliteError): void;
  /** A transaction of the application has begun or ended. */
  transactionChanged(isOpen: boolean): void;
}

/**
 * Uses one connection until {@link release}. Outside of a transaction, what is safe to repeat is repeated, on another
 * connection if need be; within one, nothing is repeated but statements that found the database busy.
 *
 * From its first write until commit, rollback or release, a lease holds the database's write ticket, for which
 * other writers of this client wait.
 */
export class ClientLease {
  readonly #host: LeaseHost;
  #pooled: PooledConnection | undefined;
  #holdsWriteLock: boolean;
  /** Whether the ticket was asked for in advance and outlives single statements. */
  #keepsWriteLock: boolean;
  #isReleased = false;
  /** Whether the last statement was given: nothing may follow it. */
  #isFinishing = false;
  /** Statements given in parallel share one wait for the ticket and one for a connection. */
  #pendingWriteLock: Promise<void> | undefined;
  #pendingConnection: Promise<PooledConnection> | undefined;
  #runningWrites = 0;
  readonly #isInternal: boolean;
  #isTransactionReported = false;

  /** @internal Made by `DqliteClient.acquire`. */
  constructor(
    host: LeaseHost,
    pooled: PooledConnection | undefined,
    holdsWriteLock: boolean,
    isInternal = false,
  ) {
    this.#host = host;
    this.#isInternal = isInternal;
    this.#pooled = pooled;
    this.#holdsWriteLock = holdsWriteLock;
    this.#keepsWriteLock = holdsWriteLock;
  }

  /** Whether a transaction is open (or was ended by an error and still needs its rollback). */
  get inTransaction(): boolean {
    return this.#status !== 'none';
  }

  /** Begins a transaction; an immediate one (the default) takes its turn among the writers at once. */
  async begin(
    mode: 'immediate' | 'deferred' = 'immediate',
    options?: StatementOptions,
  ): Promise<void> {
    const immediate = this.#isInternal ? BEGIN_BRIEF : 'BEGIN IMMEDIATE';
    await this.exec(mode === 'immediate' ? immediate : 'BEGIN', [], options);
  }

  async commit(options?: StatementOptions): Promise<void> {
    await this.exec('COMMIT', [], options);
  }

  /** @internal Commits and accepts nothing from then on: what comes too late for the transaction must not commit by itself. */
  async commitAndFinish(options?: StatementOptions): Promise<void> {
    const committed = this.commit(options);
    this.#isFinishing = true;
    await committed;
  }

  /** Undoes the transaction. Succeeds also when an error or the loss of the connection has undone it already. */
  async rollback(options?: StatementOptions): Promise<void> {
    if (this.#pooled?.connection.closed === true) {
      this.#releaseConnection();
      this.#afterStatement('rollback');
      return;
    }
    if (this.inTransaction) await this.exec('ROLLBACK', [], options);
  }

  /** Runs one statement that yields no rows. */
  async exec(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): Promise<ExecResult> {
    const statement = classify(sql);
    const deadline = this.#host.deadline(options);
    return this.#run(statement, deadline, options, (session) =>
      session.exec(statement, parameters, deadline),
    );
  }

  /** Runs one statement and collects its rows. */
  async query(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): Promise<QueryResult> {
    const statement = classify(sql);
    const deadline = this.#host.deadline(options);
    return this.#run(statement, deadline, options, (session) =>
      session.query(statement, parameters, deadline),
    );
  }

  /**
   * Runs a write and the statements that follow it, with no other statement between them. If one of them fails, none has
   * an effect, with one exception: inside an open transaction, a failed read does not undo a single write.
   */
  async sequence(
    write: SqlStatement,
    following: readonly SqlStatement[],
    options?: StatementOptions,
  ): Promise<SequenceResult> {
    const steps = sequenceOf(write, following);
    const deadline = this.#host.deadline(options);
    return this.#run(steps[0].statement, deadline, options, (session) =>
      session.sequence(steps, deadline),
    );
  }

  /** Runs one statement and yields its rows as they arrive; the deadline bounds each wait for more. */
  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): AsyncGenerator<StreamedRow, void, undefined> {
    return rowsOf(this.streamParts(sql, parameters, options));
  }

  /** {@link stream}, with as many rows at a time as arrive together. */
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
    const deadline = this.#host.deadline(options);
    // Until the first rows are here, nothing was seen, and the query may start over.
    const { rows, first } = await this.#run(statement, deadline, options, async (session) => {
      const rows = session.stream(statement, parameters, deadline);
      return { rows, first: await rows.next() };
    });
    try {
      if (first.done === true) return;
      yield first.value;
      yield* rows;
    } finally {
      await rows.return();
    }
  }

  /**
   * Gives the connection back; an open transaction is rolled back. Idempotent, never throws.
   *
   * @param error why the work ended; the connection is then closed rather than kept
   */
  async release(error?: unknown): Promise<void> {
    if (this.#isReleased) return;
    this.#isReleased = true;
    const connection = this.#pooled?.connection;
    if (connection !== undefined && !connection.closed) {
      const isFailed = error !== undefined && !isDqliteError(error);
      if (connection.transactionStatus === 'none' && isFailed) connection.close();
      else await connection.session.release();
    }
    this.#releaseConnection();
    this.#reportTransaction();
    this.#releaseWriteLock();
  }

  get #status(): 'none' | 'open' | 'ended' {
    return this.#pooled?.connection.transactionStatus ?? 'none';
  }

  get #transaction(): symbol | undefined {
    return this.#pooled?.connection.transaction;
  }

  /** A statement that waited, for the ticket or to be repeated, must not outlive the transaction to which it was given. */
  #requireTransaction(transaction: symbol, { address }: DqliteConnection): void {
    if (this.#transaction !== transaction) throw new DqliteError('TRANSACTION_ENDED', { address });
  }

  /** Whether the connection carries something that another one would lack: a transaction, settings, temporary tables. */
  get #isPinned(): boolean {
    return this.inTransaction || this.#pooled?.connection.isTainted === true;
  }

  async #run<T>(
    statement: Statement,
    deadline: Deadline,
    options: StatementOptions | undefined,
    send: (session: SqlSession) => Promise<T>,
  ): Promise<T> {
    if (this.#isReleased || this.#isFinishing)
      throw new DqliteError('CLOSED', { what: 'The lease' });
    const isPinned = this.#isPinned;
    const transaction = this.#transaction;
    const needsBarrier = options?.consistency === 'linearizable' && !this.inTransaction;
    const idempotent = options?.idempotent;
    const isWrite = statement.writes && statement.kind !== 'commit';
    if (isWrite) await this.#acquireWriteLock(deadline);
    const what = 'A statement of a lease';
    const onRetry = (error: DqliteError): void => this.#host.retried(error);
    const mayRetry = (error: DqliteError): boolean => !isPinned || error.code === 'BUSY';
    if (isWrite) this.#runningWrites++;
    try {
      return await retrying({ deadline, what, idempotent, onRetry, mayRetry }, async () => {
        const connection = await this.#connection(deadline);
        try {
          if (needsBarrier) await this.#host.barrier.pass(connection, deadline);
          if (transaction !== undefined) this.#requireTransaction(transaction, connection);
          const attempt = { statement, connection, deadline, sentAt: performance.now() };
          return await send(connection.session).catch((error: unknown) => {
            throw classifyLostRead(error, attempt);
          });
        } catch (error) {
          if (!isPinned) this.#discardIfLost(error);
          throw error;
        }
      });
    } finally {
      if (isWrite) this.#runningWrites--;
      this.#afterStatement(statement.kind);
    }
  }

  async #acquireWriteLock(deadline: Deadline): Promise<void> {
    while (!this.#holdsWriteLock) {
      if (this.#pendingWriteLock === undefined && this.#host.writers.tryAcquire()) {
        this.#holdsWriteLock = true;
        return;
      }
      this.#pendingWriteLock ??= this.#waitForWriteLock(deadline);
      await this.#pendingWriteLock;
    }
  }

  async #waitForWriteLock(deadline: Deadline): Promise<void> {
    try {
      await this.#host.writers.acquire(deadline);
    } finally {
      this.#pendingWriteLock = undefined;
    }
    this.#holdsWriteLock = true;
    if (!this.#isReleased) return;
    this.#releaseWriteLock();
    throw new DqliteError('CLOSED', { what: 'The lease' });
  }

  /** The connection to use now; outside of a transaction, a lost connection is replaced. */
  async #connection(deadline: Deadline): Promise<DqliteConnection> {
    if (this.#isReleased) throw new DqliteError('CLOSED', { what: 'The lease' });
    if (this.#pooled?.connection.closed === true && !this.#isPinned) this.#releaseConnection();
    if (this.#pooled === undefined) {
      this.#pendingConnection ??= this.#waitForConnection(deadline);
      this.#pooled = await this.#pendingConnection;
    }
    return this.#pooled.connection;
  }

  async #waitForConnection(deadline: Deadline): Promise<PooledConnection> {
    try {
      const pooled = await this.#host.pool.acquire(
        deadline,
        laneOf(this.#holdsWriteLock, this.#isInternal),
      );
      if (!this.#isReleased) return pooled;
      pooled.release();
      throw new DqliteError('CLOSED', { what: 'The lease' });
    } finally {
      this.#pendingConnection = undefined;
    }
  }

  /** Outside of a transaction: the next attempt uses another connection if this one is done for. */
  #discardIfLost(error: unknown): void {
    if (
      isDqliteError(
        error,
        'NOT_LEADER',
        'LEADERSHIP_LOST',
        'CONNECTION_LOST',
        'READ_NOT_RETRIED',
        'OUTCOME_UNKNOWN',
      )
    ) {
      const address = this.#pooled?.connection.address;
      this.#releaseConnection();
      if (address !== undefined) this.#host.pool.evict(address);
    }
  }

  /** The ticket goes to the next writer as soon as nothing is left uncommitted. */
  #afterStatement(kind: Statement['kind']): void {
    this.#reportTransaction();
    if (this.inTransaction) return;
    if (kind === 'commit' || kind === 'rollback') this.#keepsWriteLock = false;
    if (!this.#keepsWriteLock && this.#runningWrites === 0) this.#releaseWriteLock();
  }

  #reportTransaction(): void {
    if (this.#isInternal || this.inTransaction === this.#isTransactionReported) return;
    this.#isTransactionReported = this.inTransaction;
    this.#host.transactionChanged(this.inTransaction);
  }

  #releaseConnection(): void {
    this.#pooled?.release();
    this.#pooled = undefined;
  }

  #releaseWriteLock(): void {
    if (this.#holdsWriteLock) this.#host.writers.release();
    this.#holdsWriteLock = false;
    this.#keepsWriteLock = false;
  }
}
