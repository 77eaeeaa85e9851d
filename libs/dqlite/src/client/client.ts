/** The client for one replicated database. It finds the leader, serializes writers, and retries when that is safe. */
import { DqliteError, errorAfterRollback } from '../errors/index.js';
import { copyParameters, type SqlParameter } from '../values.js';
import type { DumpedFile } from '../wire/index.js';
import { GroupCommit } from './batching/group-commit.js';
import { ClientLease, type LeaseHost } from './client-lease.js';
import type {
  AcquireOptions,
  ClientStats,
  DqliteClientOptions,
  TransactionOptions,
} from './client-options.js';
import { checkDatabaseName } from './connection/database-name.js';
import type { QueryResult } from './connection/exchanges.js';
import { NO_LAST_WRITE } from './connection/last-write.js';
import { rowsOf } from './connection/result-stream.js';
import type { StreamedRow } from './connection/row-buffer.js';
import {
  type BatchMode,
  batchOf,
  EMPTY_RESULT,
  mainStatement,
  needsSavepoint,
  type Sequence,
  type SqlBatchStatement,
  type StepResult,
} from './connection/sequence.js';
import type { ExecResult } from './connection/statement-runner.js';
import { Deadline, DEFAULT_DEADLINE_MS, type WaitOptions } from './deadline.js';
import { CallRunner, type Call } from './leader/call-runner.js';
import { LeaderConnector } from './leader/leader-connector.js';
import { LeaderSearch } from './leader/leader-search.js';
import { laneOf, LeaderPool } from './leader/leader-pool.js';
import { DEFAULT_RETAINED_BYTES } from './leader/snapshot-watch.js';
import type { StatementOptions } from './leader/statement-options.js';
import { TermCheck } from './leader/term-check.js';
import { LocalPool } from './local/local-pool.js';
import { localRead } from './local/read-options.js';
import type { Replica } from './local/replica.js';
import { PoolSlots, type PoolExhaustion, type UseOption } from './pool-slots.js';
import { PriorityLock } from './priority-lock.js';
import { classify, classifyAll, type Statement } from '../sql/statement.js';
import type { WriteLoad } from './write-load.js';

/** How long running calls may continue after `close()`. */
const CLOSE_GRACE_MS = 2000;

/** All methods reject with a `DqliteError`. */
export class DqliteClient {
  readonly database: string;
  /** Default timeout of a call, in milliseconds. */
  readonly deadlineMs: number;
  /** @internal */
  readonly pool: LeaderPool;
  /** @internal */
  readonly writeLoad: () => WriteLoad;
  readonly #local: LocalPool;
  readonly #connector: LeaderConnector;
  /** Undefined if the client shares its member's search. */
  readonly #ownSearch: LeaderSearch | undefined;
  readonly #calls: CallRunner;
  readonly #writers: PriorityLock;
  readonly #group: GroupCommit;
  readonly #usesGroupCommit: boolean;
  /** Undefined if the client shares its member's term check. */
  readonly #ownTerms: TermCheck | undefined;
  readonly #connectionsHeldBy: () => string[];
  readonly #host: LeaseHost;
  #closed: DqliteError | undefined;

  /**
   * @param replica given by `DqliteApp.client()`. Without it, reads at the `local` level are linearizable.
   * @param sharedSearch given by `DqliteApp.client()`, as is `sharedTerms`
   */
  constructor(
    options: DqliteClientOptions,
    replica?: Replica,
    sharedSearch?: LeaderSearch,
    sharedTerms?: TermCheck,
  ) {
    this.database = checkDatabaseName(options.database);
    this.deadlineMs = options.deadlineMs ?? DEFAULT_DEADLINE_MS;
    const connection = { schema: { value: 0 }, ...options.connection };
    const search = sharedSearch ?? new LeaderSearch(options);
    this.#ownSearch = search === sharedSearch ? undefined : search;
    this.#connector = new LeaderConnector({ ...options, connection }, search);
    const terms = sharedTerms ?? new TermCheck({ dial: options.dial, servers: options.servers });
    this.#ownTerms = terms === sharedTerms ? undefined : terms;
    const size = options.poolSize ?? 8;
    this.pool = new LeaderPool({
      connector: this.#connector,
      search,
      database: this.database,
      size,
      silenceMs: options.silenceMs,
      onAbandoned: (address) => terms.abandon(address),
      onConnected: (opened) => opened.enablePositions((position) => replica?.observe(position)),
      onWritten: (call, ms) => this.#writers.charge(call, ms),
      snapshots: {
        queryValue: async (sql) =>
          (await this.query(sql, [], { internal: true, consistency: 'leader' })).rows[0]?.[0],
        maxRetainedBytes: options.maxRetainedBytes ?? DEFAULT_RETAINED_BYTES,
      },
    });
    this.#local = new LocalPool({
      replica,
      database: this.database,
      size,
      connection: { ...connection, dial: options.dial },
    });
    this.#writers = new PriorityLock(`Waiting to write to the database '${this.database}'`);
    this.#calls = new CallRunner({
      local: this.#local,
      database: this.database,
      pool: this.pool,
      connector: this.#connector,
      terms,
      writers: this.#writers,
    });
    this.writeLoad = () => ({
      backlog: this.#writers.backlog,
      leaderConfirmedAt: search.confirmedAt,
      leaderChangedAt: search.changedAt,
      writers: () => this.pool.writers(),
    });
    // Without a leader, statements fill the pool too, but the pool is not the cause.
    this.#connectionsHeldBy = () =>
      PoolSlots.exhaustedBy([
        search.confirmedAt === -Infinity ? undefined : this.pool.slots,
        this.#local.slots,
        replica?.readers,
      ]);
    this.#usesGroupCommit = options.groupCommit === true;
    this.#group = new GroupCommit({
      writers: this.#writers,
      run: (write, send, caller, onSettled) =>
        this.#calls.perform({ ...write, send }, caller, onSettled),
      onLeader: (wait, work) => this.#calls.onLeader(wait, work),
      countUnknownOutcome: () => this.#calls.countUnknownOutcome(),
    });
    this.#host = {
      local: this.#local,
      pool: this.pool,
      writers: this.#writers,
      terms,
      deadlineMs: this.deadlineMs,
      retried: (error) => this.#calls.countRetry(error),
      transactionChanged: (isOpen) => options.onTransaction?.(isOpen),
    };
  }

  get stats(): ClientStats & PoolExhaustion {
    return {
      poolSize: this.pool.slots.of('statement').size,
      idleConnections: this.pool.idle,
      usedConnections: this.pool.inUse,
      waitingForConnection: this.pool.slots.waiting,
      connectionsHeldBy: this.#connectionsHeldBy(),
      waitingWriters: this.#writers.waiting,
      ...this.#calls.counts,
      ...this.#local.counts,
    };
  }

  /**
   * Runs one statement that returns no rows, in its own transaction. Writes are serialized. If `sql` contains several
   * statements, each runs separately on one connection, and the last result is returned.
   */
  async exec(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): Promise<ExecResult> {
    const values = copyParameters(parameters);
    const statements = classifyAll(sql);
    if (statements.length > 1) return this.#script(statements, values, options);
    // If `sql` contains no statement, classify() throws.
    const statement = statements[0] ?? classify(sql);
    NO_LAST_WRITE.check(statement, false);
    const deadline = this.#deadline(options);
    if (this.#usesGroupCommit && GroupCommit.accepts(statement)) {
      this.#checkOpen();
      const steps: Sequence = [{ statement, parameters: values }];
      const [result = EMPTY_RESULT] = await this.#group.exec({
        statement,
        steps,
        deadline,
        options,
      });
      return { lastInsertId: result.lastInsertId, rowsAffected: result.rowsAffected };
    }
    return this.#run({
      statement,
      deadline,
      options,
      send: (session, receiver) =>
        session.fastPath.tryExec(statement, values, deadline, receiver) ||
        void session.exec(statement, values, deadline).then(receiver.done, receiver.failed),
    });
  }

  /** Runs one statement in its own transaction and returns its rows. */
  async query(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): Promise<QueryResult> {
    const values = copyParameters(parameters);
    const statement = classify(sql);
    NO_LAST_WRITE.check(statement, false);
    const deadline = this.#deadline(options);
    return this.#run({
      statement,
      deadline,
      options,
      read: statement.kind === 'read' ? localRead(options, deadline) : undefined,
      send: (session, receiver) =>
        session.fastPath.tryQuery(statement, values, deadline, receiver) ||
        void session.query(statement, values, deadline).then(receiver.done, receiver.failed),
    });
  }

  /** Runs reads and writes in one transaction, without a round trip between them, and returns each result. */
  async batch(
    statements: readonly SqlBatchStatement[],
    options?: StatementOptions & BatchMode,
  ): Promise<readonly StepResult[]> {
    const steps = batchOf(statements, options);
    if (steps === undefined) return [];
    NO_LAST_WRITE.checkSequence(steps, false);
    const statement = mainStatement(steps);
    const deadline = this.#deadline(options);
    if (this.#usesGroupCommit && (GroupCommit.accepts(statement) || needsSavepoint(steps))) {
      this.#checkOpen();
      return this.#group.exec({ statement, steps, deadline, options });
    }
    return this.#run({
      statement,
      deadline,
      options,
      read: statement.kind === 'read' ? localRead(options, deadline) : undefined,
      send: (session, receiver) =>
        void session.sequence(steps, deadline).then(receiver.done, receiver.failed),
    });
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
    rejectTransactionControl(classify(sql));
    const lease = await this.acquire({ ...options, use: 'stream' });
    try {
      yield* lease.streamParts(sql, parameters, options);
    } finally {
      await lease.release();
    }
  }

  /** Leases a dedicated connection. The caller must release it. */
  async acquire(options: AcquireOptions & UseOption = {}): Promise<ClientLease> {
    const deadline = this.#deadline(options);
    const write = options.write === true;
    if (!write && options.consistency === 'local') {
      // Acquire no connection yet, because the lease may never need the leader.
      this.#checkOpen();
      return new ClientLease(this.#host, undefined, false, options, deadline);
    }
    if (write) await this.#writers.acquire(deadline);
    try {
      const pooled = await this.#calls.attempts(deadline, options, () =>
        this.pool.acquire(deadline, laneOf(write, options.internal), options.use ?? 'lease'),
      );
      return new ClientLease(this.#host, pooled, write, options, deadline);
    } catch (error) {
      if (write) this.#writers.release();
      throw error;
    }
  }

  /**
   * Calls `work` in a transaction. Commits if it resolves, and rolls back if it rejects.
   *
   * If the transaction is known to have had no effect, for example after a leader change or a write conflict, `work` is
   * called again until the deadline. It should therefore have no side effects outside its lease. Set `rerun: false` to
   * disable this.
   *
   * @throws DqliteError OUTCOME_UNKNOWN if the response to COMMIT was lost
   */
  async transaction<T>(
    work: (lease: ClientLease) => Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    const deadline = this.#deadline(options);
    let isStarted = false;
    const mayRetry = (): boolean => !isStarted || options.rerun !== false;
    return this.#calls.attempts(deadline, { ...options, mayRetry }, async () => {
      const rest = deadline.remainder;
      const write = options.mode !== 'deferred';
      const { consistency, maxStalenessMs, sharedCommit, priority, internal } = options;
      const lease = await this.acquire({ ...rest, write, consistency, priority, internal });
      try {
        const begin = { consistency, maxStalenessMs, sharedCommit, confirmsAtEnd: true };
        await lease.begin(options.mode, { ...rest, ...begin });
        isStarted = true;
        const result = await rollingBackOnError(lease, work);
        await lease.commitAndFinish(deadline.remainder);
        return result;
      } finally {
        await lease.release();
      }
    });
  }

  /**
   * @internal Quiesces the database for a leadership transfer. Waits for running calls to finish, then blocks this
   * client's calls, and writes from all members, until the returned function is called. Without this, a result in
   * transit could crash an old server, and a transaction that commits during the transfer would fail.
   *
   * @throws DqliteError if a running call outlasts `wait`; nothing stays blocked in that case
   */
  async hold(wait: WaitOptions): Promise<() => Promise<void>> {
    const deadline = this.#deadline(wait);
    const resume = await this.pool.reserve(deadline);
    try {
      const unlock = await lockWrites(this, deadline);
      return async () => {
        await unlock();
        resume();
      };
    } catch (error) {
      resume();
      throw error;
    }
  }

  /** Returns the leader's copy of the database files. */
  async dump(options?: StatementOptions): Promise<readonly DumpedFile[]> {
    const deadline = this.#deadline(options);
    return this.#calls.attempts(deadline, options, async () => {
      this.#checkOpen();
      const connection = await this.#connector.connect(deadline.remainder);
      try {
        return await connection.dump(this.database, options);
      } finally {
        connection.close();
      }
    });
  }

  /** Rejects new calls, gives running calls up to 2 s to finish, and closes all connections. Idempotent. */
  async close(): Promise<void> {
    if (this.#closed === undefined) {
      this.#closed = new DqliteError('CLOSED', { what: `The client of '${this.database}'` });
      this.pool.close(this.#closed);
      this.#writers.close(this.#closed);
      this.#ownSearch?.close();
    }
    const grace = new Deadline({ deadlineMs: CLOSE_GRACE_MS });
    await Promise.all([this.pool.drain(CLOSE_GRACE_MS), this.#local.close(this.#closed, grace)]);
    await this.#ownTerms?.close();
  }

  /** Runs a statement in its own transaction. A write acquires the write lock first. */
  #run<T>(call: Call<T>): Promise<T> {
    const { statement, deadline } = call;
    this.#checkOpen();
    rejectTransactionControl(statement);
    return new Promise((done, failed) => {
      const caller = { done, failed };
      if (!statement.writes) return this.#calls.perform(call, caller);
      const perform = (): void => this.#calls.perform(call, caller, () => this.#writers.release());
      return void this.#writers.request(deadline, perform, failed);
    });
  }

  /**
   * Runs the statements sequentially on one connection. The script as a whole is never retried once a statement has
   * run.
   */
  async #script(
    statements: readonly Statement[],
    parameters: readonly SqlParameter[],
    options: StatementOptions | undefined,
  ): Promise<ExecResult> {
    if (parameters.length > 0) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: `A string of ${statements.length} statements`,
        reason: 'all parameters would be bound to the first one; send the statements separately',
      });
    }
    const lease = await this.acquire({
      ...options,
      write: statements.some(({ writes }) => writes),
      use: 'statement',
    });
    try {
      let result: ExecResult = { lastInsertId: 0, rowsAffected: 0 };
      for (const statement of statements) result = await lease.exec(statement.sql, [], options);
      return result;
    } finally {
      await lease.release();
    }
  }

  #deadline(options: StatementOptions | undefined): Deadline {
    return new Deadline(options, this.deadlineMs);
  }

  #checkOpen(): void {
    if (this.#closed !== undefined) throw this.#closed;
  }
}

async function rollingBackOnError<T>(
  lease: ClientLease,
  work: (lease: ClientLease) => Promise<T>,
): Promise<T> {
  try {
    return await work(lease);
  } catch (error) {
    throw errorAfterRollback(
      error,
      await lease.rollbackAndFinish().catch((failure: unknown) => failure),
    );
  }
}

/** Blocks the writers of all members until the returned function is called. Waits for earlier transactions. */
export async function lockWrites(
  client: DqliteClient,
  deadline: Deadline,
): Promise<() => Promise<void>> {
  const lease = await client.acquire({ ...deadline.remainder, write: true, internal: true });
  try {
    await lease.begin('immediate', { ...deadline.remainder, consistency: 'leader' });
  } catch (error) {
    await lease.release();
    throw error;
  }
  return () => lease.release();
}

/** A transaction that spans several calls needs a dedicated connection. */
function rejectTransactionControl({ kind, sql }: Statement): void {
  if (kind === 'begin' || kind === 'commit' || kind === 'rollback' || kind === 'savepoint') {
    throw new DqliteError('STATEMENT_REFUSED', {
      statement: sql,
      reason: 'each call may use a different connection; use transaction() or acquire()',
    });
  }
}
