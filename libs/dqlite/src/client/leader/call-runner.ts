/** Runs a client's statements on the leader or on the local copy, and retries them when that is safe. */
import { dependsOnData, isDqliteError, type DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import type { Receiver } from '../connection/exchanges.js';
import type { SqlSession } from '../connection/sql-session.js';
import type { Deadline } from '../deadline.js';
import type { FifoLock } from '../fifo-lock.js';
import type { LocalPool } from '../local/local-pool.js';
import type { LocalRead } from '../local/read-options.js';
import type { Statement } from '../../sql/statement.js';
import type { LeaderConnector } from './leader-connector.js';
import { laneOf, type LeaderPool, type PooledConnection } from './leader-pool.js';
import { classifyLostRead } from './lost-reads.js';
import { isRetryable, retrying } from './retry.js';
import type { StatementOptions } from './statement-options.js';
import type { TermCheck } from './term-check.js';

/** A statement to run, and the function that sends it. */
export interface Call<T> {
  readonly statement: Statement;
  readonly deadline: Deadline;
  readonly options: StatementOptions | undefined;
  /** Set for a read at the `local` level. */
  readonly read?: LocalRead | undefined;
  /** Throws if the statement cannot be sent. Otherwise reports the result to `receiver`. */
  readonly send: (session: SqlSession, receiver: Receiver<T>) => void;
}

export interface CallRunnerDeps {
  readonly database: string;
  readonly pool: LeaderPool;
  readonly local: LocalPool;
  readonly connector: LeaderConnector;
  readonly terms: TermCheck;
  /** The client's write lock for this database. */
  readonly writers: FifoLock;
}

/** A write's hold on the write lock. */
interface LockHold {
  isHeld: boolean;
  /** Does nothing unless the lock is held. */
  readonly release: () => void;
}

export class CallRunner {
  readonly #deps: CallRunnerDeps;
  readonly #what: string;
  /** Counted since the client was created. `ClientStats` describes each counter. */
  readonly counts = { retries: 0, busy: 0, unknownOutcomes: 0 };

  constructor(deps: CallRunnerDeps) {
    this.#deps = deps;
    this.#what = `A request to the database '${deps.database}'`;
  }

  /**
   * Runs the call until it succeeds or fails permanently.
   *
   * @param releaseLock given by a caller that holds the write lock. It is called before `caller` is notified.
   */
  perform<T>(call: Call<T>, caller: Receiver<T>, releaseLock?: () => void): void {
    const lock: LockHold | undefined = releaseLock && {
      isHeld: true,
      release: () => {
        if (lock?.isHeld !== true) return;
        lock.isHeld = false;
        releaseLock();
      },
    };
    this.#attempt(call, lock, {
      done: (result) => {
        // This sends the next writer's request before the caller sees its result.
        lock?.release();
        caller.done(result);
      },
      failed: (reason) => {
        this.#retry(call, lock, reason).finally(lock?.release).then(caller.done, caller.failed);
      },
    });
  }

  /** Continues after a failed first attempt, and retries if that is safe. */
  #retry<T>(call: Call<T>, lock: LockHold | undefined, firstError: unknown): Promise<T> {
    let isFirst = true;
    return this.attempts(call.deadline, call.options, async () => {
      if (isFirst) {
        isFirst = false;
        throw firstError;
      }
      if (lock?.isHeld === false) {
        await this.#deps.writers.acquire(call.deadline);
        lock.isHeld = true;
      }
      return new Promise<T>((done, failed) => this.#attempt(call, lock, { done, failed }));
    });
  }

  /** Makes one attempt. The connection returns to the pool before the receiver is notified. */
  #attempt<T>(call: Call<T>, lock: LockHold | undefined, { done, failed }: Receiver<T>): void {
    const { statement, deadline, options, read, send } = call;
    const { pool, local, terms } = this.#deps;
    const ticket = terms.begin();
    const isLinearizable = read === undefined && options?.consistency !== 'leader';
    // Reads that wait for a connection share the request that the first of them sends after its response.
    const isQueued = pool.slots.of('statement').isFull;
    if (isLinearizable && !statement.writes && !isQueued) terms.askEarly(ticket);
    const use = (pooled: PooledConnection): void => {
      const { connection } = pooled;
      const { progress } = connection;
      const acquiredAt = performance.now();
      const needsCheck = read ? local.needsTermCheck(read, connection) : isLinearizable;
      const checksAfter = needsCheck && connection.reportsCommits;
      const fail = (error: unknown): void => {
        // A call that has spent its time in this client's queues says nothing about the leader when it times out.
        const hadTime = !deadline.isOver || acquiredAt < deadline.at - deadline.ms / 2;
        if (connection.closed && hadTime) pool.evict(connection.address);
        pooled.release();
        failed(error);
      };
      const deliver = <Outcome>(notify: (outcome: Outcome) => void, outcome: Outcome): void => {
        if (!checksAfter || connection.hasCommittedSince(progress)) {
          pooled.release();
          return notify(outcome);
        }
        const confirming = terms.confirm(ticket, connection, deadline, pooled.release);
        if (confirming === undefined) return notify(outcome);
        // The call has changed nothing, so other writers need not wait for it, and it can be retried.
        lock?.release();
        return void confirming.then(() => notify(outcome), failed);
      };
      const start = (): void => {
        const sentAt = performance.now();
        try {
          send(connection.session, {
            done: (result) => {
              if (read !== undefined || options?.advancesLocalReads) local.answered(connection);
              deliver(done, result);
            },
            failed: (error) =>
              dependsOnData(error)
                ? deliver(failed, error)
                : fail(classifyLostRead(error, { statement, connection, sentAt, deadline })),
          });
        } catch (error) {
          fail(error);
        }
      };
      if (needsCheck && !checksAfter)
        void terms.confirmAhead(ticket, connection, deadline).then(start, fail);
      else start();
    };
    const useLeader = (): void =>
      pool.request(deadline, laneOf(statement.writes, options?.internal), use, failed);
    if (read === undefined) useLeader();
    else void local.acquire(read).then((copy) => (copy ? use(copy) : useLeader()), failed);
  }

  /** Retries `work` on the leader until it succeeds. The caller must hold the write lock. */
  onLeader<T>(deadline: Deadline, work: (session: SqlSession) => Promise<T>): Promise<T> {
    const onRetry = (error: DqliteError): void => this.countRetry(error);
    return retrying({ deadline, what: this.#what, idempotent: true, onRetry }, async () => {
      const { connection, release } = await this.#deps.pool.acquire(deadline, 'writer');
      try {
        return await work(connection.session);
      } finally {
        if (connection.closed) this.#deps.pool.evict(connection.address);
        release();
      }
    });
  }

  attempts<T>(
    deadline: Deadline,
    options: (StatementOptions & { mayRetry?: () => boolean }) | undefined,
    attempt: () => Promise<T>,
  ): Promise<T> {
    const { idempotent, mayRetry } = options ?? {};
    const onRetry = (error: DqliteError): void => this.countRetry(error);
    return retrying({ deadline, what: this.#what, idempotent, onRetry, mayRetry }, async () => {
      try {
        return await attempt();
      } catch (error) {
        if (isDqliteError(error, 'OUTCOME_UNKNOWN')) this.countUnknownOutcome();
        throw error;
      }
    });
  }

  countRetry(error: DqliteError): void {
    this.counts.retries++;
    if (isDqliteError(error, 'BUSY', 'BUSY_SNAPSHOT')) this.counts.busy++;
    else if (isRetryable(error)) this.#deps.pool.evict(this.#deps.connector.lastLeader ?? '');
  }

  countUnknownOutcome(): void {
    this.counts.unknownOutcomes++;
  }
}
