/** Runs a client's statements on the leader or on the local copy, and retries them when that is safe. */
import { isDqliteError, type DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import type { Receiver } from '../connection/exchanges.js';
import type { SqlSession } from '../connection/sql-session.js';
import type { Deadline } from '../deadline.js';
import type { LocalPool } from '../local/local-pool.js';
import type { LocalRead } from '../local/read-options.js';
import type { Statement } from '../sql/statement.js';
import type { LeaderConnector } from './leader-connector.js';
import { laneOf, type LeaderPool, type PooledConnection } from './leader-pool.js';
import { classifyLostRead } from './lost-reads.js';
import type { ReadBarrier } from './read-barrier.js';
import { isRetryable, retrying } from './retry.js';
import type { StatementOptions } from './statement-options.js';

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
  readonly barrier: ReadBarrier;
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

  /** Runs the call until it succeeds or fails permanently. Calls `onSettled` before it notifies `caller`. */
  perform<T>(call: Call<T>, caller: Receiver<T>, onSettled: () => void): void {
    this.#attempt(call, {
      done: (result) => {
        // This sends the next writer's request before the caller sees its result.
        onSettled();
        caller.done(result);
      },
      failed: (reason) => {
        this.#retry(call, reason).finally(onSettled).then(caller.done, caller.failed);
      },
    });
  }

  /** Continues after a failed first attempt, and retries if that is safe. */
  #retry<T>(call: Call<T>, firstError: unknown): Promise<T> {
    let isFirst = true;
    return this.attempts(call.deadline, call.options, () => {
      if (!isFirst) {
        return new Promise<T>((done, failed) => this.#attempt(call, { done, failed }));
      }
      isFirst = false;
      return Promise.reject(firstError);
    });
  }

  /** Makes one attempt. The connection returns to the pool before the receiver is notified. */
  #attempt<T>(call: Call<T>, { done, failed }: Receiver<T>): void {
    const { statement, deadline, options, read, send } = call;
    const { pool, local, barrier } = this.#deps;
    const use = (pooled: PooledConnection): void => {
      const { connection } = pooled;
      const acquiredAt = performance.now();
      const fail = (error: unknown): void => {
        // A call that has spent its time in this client's queues says nothing about the leader when it times out.
        const hadTime = !deadline.isOver || acquiredAt < deadline.at - deadline.ms / 2;
        if (connection.closed && hadTime) pool.evict(connection.address);
        pooled.release();
        failed(error);
      };
      const start = (): void => {
        const sentAt = performance.now();
        try {
          send(connection.session, {
            done: (result) => {
              if (read !== undefined || options?.advancesLocalReads) local.answered(connection);
              pooled.release();
              done(result);
            },
            failed: (error) =>
              fail(classifyLostRead(error, { statement, connection, sentAt, deadline })),
          });
        } catch (error) {
          fail(error);
        }
      };
      const needsBarrier = read
        ? local.needsBarrier(read, connection)
        : options?.consistency === 'linearizable';
      if (needsBarrier) void barrier.pass(connection, deadline).then(start, fail);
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
