/** The database interface that the data source uses. It is implemented on dqlite and on sqlite3. */
import type { BatchMode } from '../client/connection/sequence.js';
import type { ClientStats, Consistency, SqlBatchStatement } from '../client/index.js';
import type { PoolExhaustion, UseOption } from '../client/pool-slots.js';
import type { SqlParameter, SqlValue } from '../values.js';
import type { QueryOrigins } from '../sql/rewrites/query-channel.js';

/** Options for one call. The engine supplies the default timeout. */
export interface SqlCallOptions {
  /** Cancels the call; a statement that is already running is interrupted. */
  readonly signal?: AbortSignal;
  /** Timeout in milliseconds, including the wait for a connection or for other writers. */
  readonly deadlineMs?: number;
  /**
   * The consistency level of a statement outside a transaction, or of a transaction that is beginning. Default
   * `linearizable`. The embedded engine has a single copy of the data, and is always linearizable.
   */
  readonly consistency?: Consistency;
  /**
   * For `local` reads: the longest time, in milliseconds, since this member last knew that its copy was current.
   * Default 5000. Without a quorum, local reads keep working for this long. `Infinity` is allowed.
   */
  readonly maxStalenessMs?: number;
  /** Whether this member's later local reads must see everything that this read has seen. Default false. */
  readonly advancesLocalReads?: boolean;
  /**
   * Return values as they are stored, regardless of the declared column type. Default false: the dqlite protocol
   * converts values in columns declared BOOLEAN, DATE, DATETIME or TIMESTAMP to booleans and dates. The embedded engine
   * never converts.
   */
  readonly asStored?: boolean;
  /**
   * Whether the call overtakes other writers, for at most a quarter of the time, and does not wait for the connections of
   * other readers. Use it only for short and rare work that must continue under overload. Default false.
   */
  readonly priority?: boolean;
  /**
   * For the daemon's own short operations. They have priority, use reserved connections, and the leader may abort their
   * transaction after a few idle seconds. Default false.
   */
  readonly internal?: boolean;
  /**
   * Whether a write transaction that is beginning may share its commit with other transactions, and therefore read their
   * writes before a quorum has stored them. Default false, or the data source's option of the same name.
   * The embedded engine ignores it.
   */
  readonly sharedCommit?: boolean;
  /**
   * @internal Whether the caller of a write transaction that is beginning reports no outcome before `commit()` or
   * `rollback()` has succeeded. The leader is then confirmed at the end, which costs nothing if the transaction writes.
   */
  readonly confirmsAtEnd?: boolean;
  /**
   * Whether a write outside a transaction uses a group commit even if it is alone, so that the client can find out its
   * outcome after a lost response. That costs two more round trips. Default false.
   */
  readonly resolveOutcome?: boolean;
  /** @internal What the data source has done to the statements, for the diagnostics channel. */
  readonly origins?: QueryOrigins;
}

export interface SqlBatchOptions extends SqlCallOptions, BatchMode {}

export interface SqlAcquireOptions extends SqlCallOptions, UseOption {
  /** Also acquire the write lock, and hold it until the connection is released. */
  readonly write?: boolean;
}

/** The result of one statement. */
export interface SqlResult {
  /** Names of the result columns; empty for statements without a result, and on sqlite3 for a result without rows. */
  readonly columns: readonly string[];
  readonly rows: readonly (readonly SqlValue[])[];
  /** Rows inserted, updated or deleted; 0 for every other statement. */
  readonly rowsAffected: number;
  /** The rowid of the last row that the statement has added. 0 if it has added none, or if it returns rows. */
  readonly lastInsertId: number | bigint;
}

/** One row of a streamed result, by column name. */
export type SqlRow = Record<string, SqlValue>;

/**
 * How a transaction begins. `immediate` acquires the write lock first, so the transaction cannot conflict with another
 * writer and be retried for that reason. Use `deferred` for read-only transactions.
 */
export type TransactionMode = 'immediate' | 'deferred';

/** Runs statements and batches. */
export interface SqlExecutor {
  /**
   * Runs one statement.
   *
   * @throws DqliteError `CONSTRAINT`, `SQL`, `TIMEOUT`, `ABORTED`, `OUTCOME_UNKNOWN`, or an engine-specific code
   */
  run(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): Promise<SqlResult>;
  /**
   * Runs reads and writes atomically, with no other statement between them. Inside a transaction, a failure undoes only
   * the batch.
   *
   * @returns the result of each statement
   * @throws DqliteError `UNEXPECTED_ROW_COUNT` or the errors of {@link run}, with the `statementIndex` of the cause
   */
  batch(
    statements: readonly SqlBatchStatement[],
    options?: SqlBatchOptions,
  ): Promise<readonly SqlResult[]>;
  /** Yields the rows of a query one at a time, with bounded memory. Leaving the loop early cancels the statement. */
  stream(
    sql: string,
    parameters?: readonly SqlParameter[],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow>;
}

/** A connection that belongs to one caller until it is released. */
export interface SqlConnection extends SqlExecutor {
  readonly inTransaction: boolean;
  begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void>;
  commit(options?: SqlCallOptions): Promise<void>;
  /**
   * Rolls the transaction back. Also succeeds if the database has already aborted it.
   *
   * @throws DqliteError `READS_UNCONFIRMED`, if it may have read stale or provisional data. The transaction has then been rolled back too.
   */
  rollback(options?: SqlCallOptions): Promise<void>;
  /**
   * Returns the connection to the pool and rolls back any open transaction. With `error`, the connection may be
   * discarded. Idempotent.
   */
  release(error?: Error): Promise<void>;
}

/** The current state of an engine's pool and queues, and its counters since it was created. */
export type SqlEngineStats = ClientStats & PoolExhaustion;

/**
 * A database with a connection pool. A statement run on the engine itself uses any connection and has its own
 * transaction. Foreign keys are enforced on every connection.
 */
export interface SqlEngine extends SqlExecutor {
  readonly name: 'dqlite' | 'sqlite';
  readonly isOpen: boolean;
  readonly stats: SqlEngineStats;
  /** Default timeout of a call, in milliseconds. */
  readonly deadlineMs: number;
  /** Opens the database. Idempotent. @param options the timeout and signal for the wait for a leader */
  open(options?: SqlCallOptions): Promise<void>;
  acquire(options?: SqlAcquireOptions): Promise<SqlConnection>;
  /** Ends all running calls and closes every connection. Idempotent. */
  close(): Promise<void>;
}
