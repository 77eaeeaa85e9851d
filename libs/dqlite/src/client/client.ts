/** The client of one replicated database: finds the leader, queues writers, and repeats what is safe to repeat. */
import { DqliteError } from '../errors/index.js';
import type { Dial, NodeInfo, SqlParameter } from '../values.js';
import type { DumpedFile } from '../wire/index.js';
import { GroupCommit } from './batching/group-commit.js';
import { ClientLease, type LeaseHost } from './client-lease.js';
import { checkDatabaseName } from './connection/database-name.js';
import type { QueryResult } from './connection/exchanges.js';
import { rowsOf } from './connection/result-stream.js';
import type { StreamedRow } from './connection/row-buffer.js';
import {
  hasSeveralWrites,
  sequenceOf,
  type SequenceResult,
  type SqlStatement,
} from './connection/sequence.js';
import type { ExecResult } from './connection/statement-runner.js';
import { Deadline, DEFAULT_DEADLINE_MS, type WaitOptions } from './deadline.js';
import { FifoLock } from './fifo-lock.js';
import { CallRunner, type Call } from './leader/call-runner.js';
import { LeaderConnector, type LeaderConnectorOptions } from './leader/leader-connector.js';
import { laneOf, LeaderPool } from './leader/leader-pool.js';
import { ReadBarrier } from './leader/read-barrier.js';
import { DEFAULT_RETAINED_BYTES } from './leader/snapshot-watch.js';
import type { StatementOptions } from './leader/statement-options.js';
import { classify, classifyAll, type Statement } from './sql/statement.js';

export interface DqliteClientOptions extends Pick<
  LeaderConnectorOptions,
  'attemptTimeoutMs' | 'staggerMs' | 'maxBackoffMs' | 'connection'
> {
  readonly dial: Dial;
  /** The members known now; asked again whenever the leader is searched. */
  readonly servers: () => readonly Pick<NodeInfo, 'address' | 'role'>[];
  /** 1 to 200 letters, digits, `_`, `.` or `-`. */
  readonly database: string;
  /** Connections in use at the same time, besides one for the writer. Default 8. Lower: readers wait. Higher: memory on the leader. */
  readonly poolSize?: number;
  /** Milliseconds that a call may take when it names no deadline of its own. Default 20,000. */
  readonly deadlineMs?: number;
  /**
   * Silence of the leader, milliseconds, after which the other members are asked whether it still leads; where another
   * one does, whoever waits for an answer of the silent one is told. Default 1000. Lower: more questions during slow
   * statements. Higher: a leader that stands still holds its clients up longer.
   */
  readonly silenceMs?: number;
  /**
   * Single writes that wait for each other share a transaction, and with it the time that a commit takes; each has its own
   * result. Makes a small table, `core_commits`. Default false.
   */
  readonly groupCommit?: boolean;
  /**
   * How many bytes of writes, beyond the size of the database, an open read may make the leader retain before it is
   * ended with `SNAPSHOT_TOO_OLD`. Default 256 MiB.
   */
  readonly maxRetainedBytes?: number;
  /** Called when a transaction of a lease that is not `internal` has begun, and when it has ended. */
  readonly onTransaction?: (isOpen: boolean) => void;
}

export interface AcquireOptions extends StatementOptions {
  /** Take the write ticket before returning, rather than at the first write. Default false. */
  readonly write?: boolean;
}

export interface TransactionOptions extends StatementOptions {
  /** Default `immediate`. A `deferred` one that reads first and then writes may have to run again. */
  readonly mode?: 'immediate' | 'deferred';
  /** Whether the function may be called again when its transaction certainly had no effect. Default true. */
  readonly rerun?: boolean;
}

/** Counters since the client was made, and the state of its queues. */
export interface ClientStats {
  /** Connections that may be in use at the same time, besides the writer's. */
  readonly poolSize: number;
  readonly idleConnections: number;
  readonly usedConnections: number;
  readonly waitingForConnection: number;
  readonly waitingWriters: number;
  /** Attempts that were repeated because they certainly had no effect. */
  readonly retries: number;
  /** Of these, how many found the database busy: other members were writing. */
  readonly busy: number;
  /** Writes of which nobody can tell whether they happened. */
  readonly unknownOutcomes: number;
}

/** Time for those in the middle of something when the client closes, milliseconds. */
const CLOSE_GRACE_MS = 2000;

/** All methods reject with a `DqliteError`. */
export class DqliteClient {
  readonly database: string;
  /** Milliseconds that a call may take when it names no deadline of its own. */
  readonly deadlineMs: number;
  readonly #pool: LeaderPool;
  readonly #connector: LeaderConnector;
  readonly #calls: CallRunner;
  readonly #writers: FifoLock;
  readonly #group: GroupCommit;
  readonly #usesGroupCommit: boolean;
  readonly #barrier: ReadBarrier;
  readonly #poolSize: number;
  readonly #host: LeaseHost;
  #closed: DqliteError | undefined;

  constructor(options: DqliteClientOptions) {
    this.database = checkDatabaseName(options.database);
    this.deadlineMs = options.deadlineMs ?? DEFAULT_DEADLINE_MS;
    const connection = { schema: { value: 0 }, ...options.connection };
    this.#connector = new LeaderConnector({ ...options, connection });
    this.#barrier = new ReadBarrier({ dial: options.dial, deadlineMs: this.deadlineMs });
    this.#poolSize = options.poolSize ?? 8;
    this.#pool = new LeaderPool({
      connector: this.#connector,
      database: this.database,
      size: this.#poolSize,
      silenceMs: options.silenceMs,
      onAbandoned: (address) => this.#barrier.abandon(address),
      snapshots: {
        queryValue: async (sql) => (await this.query(sql, [], { internal: true })).rows[0]?.[0],
        maxRetainedBytes: options.maxRetainedBytes ?? DEFAULT_RETAINED_BYTES,
      },
    });
    this.#calls = new CallRunner({
      database: this.database,
      pool: this.#pool,
      connector: this.#connector,
      barrier: this.#barrier,
    });
    this.#writers = new FifoLock(`Waiting to write to the database '${this.database}'`);
    this.#usesGroupCommit = options.groupCommit === true;
    this.#group = new GroupCommit({
      writers: this.#writers,
      run: (write, send, caller, onSettled) =>
        this.#calls.perform({ ...write, send }, caller, onSettled),
      onLeader: (wait, work) => this.#calls.onLeader(wait, work),
      countUnknownOutcome: () => this.#calls.countUnknownOutcome(),
    });
    this.#host = {
      pool: this.#pool,
      writers: this.#writers,
      barrier: this.#barrier,
      deadline: (given) => this.#deadline(given),
      retried: (error) => this.#calls.countRetry(error),
      transactionChanged: (isOpen) => options.onTransaction?.(isOpen),
    };
  }

  get stats(): ClientStats {
    return {
      poolSize: this.#poolSize,
      idleConnections: this.#pool.idle,
      usedConnections: this.#pool.inUse,
      waitingForConnection: this.#pool.waiting,
      waitingWriters: this.#writers.waiting,
      ...this.#calls.counts,
    };
  }

  /**
   * Runs one statement that yields no rows, in a transaction of its own. Writers take turns. Of several statements in
   * one text, each is run by itself on one connection, and the result is the last one's.
   */
  async exec(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): Promise<ExecResult> {
    const statements = classifyAll(sql);
    if (statements.length > 1) return this.#script(statements, parameters, options);
    // Only an empty string has no statement, and classify() rejects that.
    const statement = statements[0] ?? classify(sql);
    const deadline = this.#deadline(options);
    if (this.#usesGroupCommit && GroupCommit.accepts(statement)) {
      this.#checkOpen();
      return this.#group.exec({ statement, parameters, deadline, options });
    }
    return this.#run({
      statement,
      deadline,
      options,
      send: (session, receiver) =>
        session.tryExec(statement, parameters, deadline, receiver) ||
        void session.exec(statement, parameters, deadline).then(receiver.done, receiver.failed),
    });
  }

  /** Runs one statement, in a transaction of its own, and collects its rows. */
  async query(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: StatementOptions,
  ): Promise<QueryResult> {
    const statement = classify(sql);
    const deadline = this.#deadline(options);
    return this.#run({
      statement,
      deadline,
      options,
      send: (session, receiver) =>
        session.tryQuery(statement, parameters, deadline, receiver) ||
        void session.query(statement, parameters, deadline).then(receiver.done, receiver.failed),
    });
  }

  /**
   * Runs a write and the statements that follow it in one transaction. If one of them fails, none has an effect. A write
   * that only reads follow can share a group commit.
   */
  async sequence(
    write: SqlStatement,
    following: readonly SqlStatement[],
    options?: StatementOptions,
  ): Promise<SequenceResult> {
    const steps = sequenceOf(write, following);
    const [{ statement, parameters }, ...reads] = steps;
    const deadline = this.#deadline(options);
    if (this.#usesGroupCommit && GroupCommit.accepts(statement) && !hasSeveralWrites(steps)) {
      this.#checkOpen();
      const result = await this.#group.exec({ statement, parameters, reads, deadline, options });
      return { columns: [], rows: [], following: [], ...result };
    }
    return this.#run({
      statement,
      deadline,
      options,
      send: (session, receiver) =>
        void session.sequence(steps, deadline).then(receiver.done, receiver.failed),
    });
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
    rejectTransactionControl(classify(sql));
    const lease = await this.acquire(options);
    try {
      yield* lease.streamParts(sql, parameters, options);
    } finally {
      await lease.release();
    }
  }

  /** A connection of one's own, to be released by the caller. */
  async acquire(options: AcquireOptions = {}): Promise<ClientLease> {
    const deadline = this.#deadline(options);
    const write = options.write === true;
    if (write) await this.#writers.acquire(deadline);
    try {
      const pooled = await this.#calls.attempts(deadline, options, () =>
        this.#pool.acquire(deadline, laneOf(write, options.internal)),
      );
      return new ClientLease(this.#host, pooled, write, options.internal);
    } catch (error) {
      if (write) this.#writers.release();
      throw error;
    }
  }

  /**
   * Calls `work` within a transaction, commits when it resolves and rolls back when it rejects.
   *
   * When the transaction certainly had no effect (the leader changed, another writer came first), `work` is called
   * again, within the deadline: it should do nothing but what it does through its lease. Switch that off with `rerun`.
   *
   * @throws DqliteError OUTCOME_UNKNOWN when the answer to COMMIT was lost
   */
  async transaction<T>(
    work: (lease: ClientLease) => Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    const deadline = this.#deadline(options);
    let isStarted = false;
    const mayRetry = (): boolean => !isStarted || options.rerun !== false;
    return this.#calls.attempts(deadline, { ...options, mayRetry }, async () => {
      const rest = { signal: options.signal, deadlineMs: deadline.remainingMs };
      const write = options.mode !== 'deferred';
      const lease = await this.acquire({ ...rest, write, internal: options.internal });
      try {
        await lease.begin(options.mode, { ...rest, consistency: options.consistency });
        isStarted = true;
        const result = await work(lease);
        await lease.commitAndFinish({
          signal: options.signal,
          deadlineMs: deadline.remainingMs,
        });
        return result;
      } finally {
        await lease.release();
      }
    });
  }

  /**
   * @internal For the moment in which the leader changes: lets what runs come to its end, and holds back what comes after
   * it until the returned function is called; what writes, on all members. Otherwise results on their way would end old
   * servers, and transactions would fail whose commit comes in that moment.
   *
   * @throws DqliteError when somebody takes longer than `wait` allows; nobody is held back then
   */
  async hold(wait: WaitOptions): Promise<() => Promise<void>> {
    const deadline = this.#deadline(wait);
    const resume = await this.#pool.reserve(deadline);
    try {
      const rest = { signal: deadline.signal, deadlineMs: deadline.remainingMs };
      const lease = await this.acquire({ ...rest, write: true, internal: true });
      try {
        await lease.begin('immediate', { ...rest, deadlineMs: deadline.remainingMs });
      } catch (error) {
        await lease.release();
        throw error;
      }
      return async () => {
        await lease.release();
        resume();
      };
    } catch (error) {
      resume();
      throw error;
    }
  }

  /** The files of the database, as they are on the leader. */
  async dump(options?: StatementOptions): Promise<readonly DumpedFile[]> {
    const deadline = this.#deadline(options);
    return this.#calls.attempts(deadline, options, async () => {
      this.#checkOpen();
      const wait = { signal: deadline.signal, deadlineMs: deadline.remainingMs };
      const connection = await this.#connector.connect(wait);
      try {
        return await connection.dump(this.database, options);
      } finally {
        connection.close();
      }
    });
  }

  /** Refuses new work, lets what is running finish for up to 2 s, and closes all connections. Idempotent. */
  async close(): Promise<void> {
    if (this.#closed === undefined) {
      this.#closed = new DqliteError('CLOSED', { what: `The client of '${this.database}'` });
      this.#pool.close(this.#closed);
      this.#writers.close(this.#closed);
      this.#barrier.close(this.#closed);
    }
    await this.#pool.drain(CLOSE_GRACE_MS);
  }

  /** A statement in a transaction of its own; a writing one takes its turn first. */
  #run<T>(call: Call<T>): Promise<T> {
    const { statement, deadline } = call;
    this.#checkOpen();
    rejectTransactionControl(statement);
    return new Promise((done, failed) => {
      const caller = { done, failed };
      if (!statement.writes) return this.#calls.perform(call, caller, () => undefined);
      const perform = (): void => this.#calls.perform(call, caller, () => this.#writers.release());
      return void this.#writers.request(deadline, perform, failed);
    });
  }

  /** Statements one after the other on one connection; repeated only while none of them was run. */
  async #script(
    statements: readonly Statement[],
    parameters: readonly SqlParameter[],
    options: StatementOptions | undefined,
  ): Promise<ExecResult> {
    if (parameters.length > 0) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: `A text of ${statements.length} statements`,
        reason: 'parameters would all go to the first; send the statements one by one',
      });
    }
    const lease = await this.acquire({
      ...options,
      write: statements.some(({ writes }) => writes),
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

/** A transaction that spans calls needs a connection of its own. */
function rejectTransactionControl({ kind, sql }: Statement): void {
  if (kind === 'begin' || kind === 'commit' || kind === 'rollback' || kind === 'savepoint') {
    throw new DqliteError('STATEMENT_REFUSED', {
      statement: sql,
      reason: 'each call may use another connection; use transaction() or acquire()',
    });
  }
}
