/** Runs a lease's single reads on the local copy. Its own connection stays free for statements that need the leader. */
import { DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import type { SqlSession } from '../connection/sql-session.js';
import type { Deadline } from '../deadline.js';
import { FifoLock } from '../fifo-lock.js';
import { classifyLostRead } from '../leader/lost-reads.js';
import { isRetryable } from '../leader/retry.js';
import type { ConnectionUse } from '../pool-slots.js';
import type { Statement } from '../../sql/statement.js';
import type { LocalPool } from './local-pool.js';
import type { LocalRead } from './read-options.js';

export interface BorrowedRead<T> {
  readonly result: T;
  /** Returns the connection, which a stream still needs after its first rows. */
  readonly release?: () => void;
}

export class BorrowedReads {
  readonly #pool: LocalPool;
  readonly #releases = new Set<() => void>();
  readonly #order = new FifoLock('Waiting for an earlier statement of the lease');
  #isClosed = false;

  constructor(pool: LocalPool) {
    this.#pool = pool;
  }

  /** Whether a new statement would overtake an earlier one, unless it starts through {@link inOrder}. */
  get isBusy(): boolean {
    return this.#order.taken > 0;
  }

  /** Runs `work` after the work of earlier calls has settled. */
  async inOrder<T>(deadline: Deadline, work: () => Promise<T>): Promise<T> {
    if (!this.#order.tryAcquire()) await this.#order.acquire(deadline);
    return work().finally(() => this.#order.release());
  }

  /** Returns undefined if the read must go to the leader. */
  async run<T>(
    statement: Statement,
    read: LocalRead,
    send: (session: SqlSession) => Promise<T>,
    use: ConnectionUse,
  ): Promise<BorrowedRead<T> | undefined> {
    const pooled = await this.#pool.acquire(read, use);
    if (pooled === undefined) return undefined;
    const { connection } = pooled;
    const release = (): void => {
      this.#releases.delete(release);
      pooled.release();
    };
    this.#releases.add(release);
    const attempt = { statement, connection, deadline: read.deadline, sentAt: performance.now() };
    try {
      if (this.#isClosed) throw new DqliteError('CLOSED', { what: 'The lease' });
      const result = await send(connection.session);
      this.#pool.answered(connection);
      return { result, release };
    } catch (cause) {
      release();
      const error = classifyLostRead(cause, attempt);
      if (!isRetryable(error)) throw error;
      // The pool limits the attempts.
      return this.run(statement, read, send, use);
    }
  }

  /** Ends the running reads, and rejects new ones. */
  close(): void {
    this.#isClosed = true;
    for (const release of this.#releases) release();
  }
}
