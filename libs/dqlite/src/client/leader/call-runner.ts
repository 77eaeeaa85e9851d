/** Runs a client's statements on connections to the leader, and repeats what is safe to repeat. */
import { isDqliteError, type DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import type { Receiver } from '../connection/exchanges.js';
import type { SqlSession } from '../connection/sql-session.js';
import type { Deadline } from '../deadline.js';
import type { Statement } from '../sql/statement.js';
import type { LeaderConnector } from './leader-connector.js';
import { laneOf, type LeaderPool, type PooledConnection } from './leader-pool.js';
import { classifyLostRead } from './lost-reads.js';
import type { ReadBarrier } from './read-barrier.js';
import { isRetryable, retrying } from './retry.js';
import type { StatementOptions } from './statement-options.js';

/** A statement to be run, and how. */
export interface Call<T> {
  readonly statement: Statement;
  readonly deadline: Deadline;
  readonly options: StatementOptions | undefined;
  /** Throws when it cannot be sent; otherwise tells the receiver. */
  readonly send: (session: SqlSession, receiver: Receiver<T>) => void;
}

export interface CallRunnerDeps {
  readonly database: string;
  readonly pool: LeaderPool;
  readonly connector: LeaderConnector;
  readonly barrier: ReadBarrier;
}

export class CallRunner {
  readonly #deps: CallRunnerDeps;
  readonly #what: string;
  #retries = 0;
  #busy = 0;
  #unknownOutcomes = 0;

  constructor(deps: CallRunnerDeps) {
    this.#deps = deps;
    this.#what = `A request to the database '${deps.database}'`;
  }

  /** Since the client was made; `ClientStats` says what each of them is. */
  get counts(): Readonly<Record<'retries' | 'busy' | 'unknownOutcomes', number>> {
    const [retries, busy, unknownOutcomes] = [this.#retries, this.#busy, this.#unknownOutcomes];
    return { retries, busy, unknownOutcomes };
  }

  /** Attempts it until it succeeds or fails for good; calls `onSettled` before `caller` hears of that. */
  perform<T>(call: Call<T>, caller: Receiver<T>, onSettled: () => void): void {
    this.#attempt(call, {
      done: (result) => {
        // The next writer's request leaves before this one's user hears of the answer.
        onSettled();
        caller.done(result);
      },
      failed: (reason) => {
        this.#retry(call, reason).finally(onSettled).then(caller.done, caller.failed);
      },
    });
  }

  /** Goes on after the first attempt: repeats what is safe to repeat. */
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

  /** One attempt, on a connection that is given back before `receiver` is told. */
  #attempt<T>(call: Call<T>, { done, failed }: Receiver<T>): void {
    const { statement, deadline, options, send } = call;
    const use = (pooled: PooledConnection): void => {
      const { connection } = pooled;
      const fail = (error: unknown): void => {
        if (connection.closed) this.#deps.pool.evict(connection.address);
        pooled.release();
        failed(error);
      };
      const start = (): void => {
        const sentAt = performance.now();
        try {
          send(connection.session, {
            done: (result) => {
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
      if (options?.consistency !== 'linearizable') start();
      else void this.#deps.barrier.pass(connection, deadline).then(start, fail);
    };
    this.#deps.pool.request(deadline, laneOf(statement.writes, options?.internal), use, failed);
  }

  /** Calls `work` until it succeeds; whoever calls holds the ticket. */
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
    return retrying(
      {
        deadline,
        what: this.#what,
        idempotent,
        onRetry,
        ...(mayRetry === undefined ? {} : { mayRetry }),
      },
      async () => {
        try {
          return await attempt();
        } catch (error) {
          if (isDqliteError(error, 'OUTCOME_UNKNOWN')) this.#unknownOutcomes++;
          throw error;
        }
      },
    );
  }

  countRetry(error: DqliteError): void {
    this.#retries++;
    if (isDqliteError(error, 'BUSY', 'BUSY_SNAPSHOT')) this.#busy++;
    else if (isRetryable(error)) this.#deps.pool.evict(this.#deps.connector.lastLeader ?? '');
  }

  countUnknownOutcome(): void {
    this.#unknownOutcomes++;
  }
}
