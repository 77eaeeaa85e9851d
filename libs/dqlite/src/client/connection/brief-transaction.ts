/** Brief transactions: the client opens them implicitly, and they never wait for application code. */
import { performance } from 'node:perf_hooks';
import { isDqliteError, toError } from '../../errors/index.js';
import type { SqlParameter } from '../../values.js';
import { Deadline } from '../deadline.js';
import { classify, type Statement } from '../../sql/statement.js';
import type { Channel } from './channel.js';
import { CLEAN_UP_MS, type ExecResult, type StatementRunner } from './statement-runner.js';
import type { TransactionState } from './transaction-state.js';
import { CHECK_AFTER_MS } from './write-queue.js';

/**
 * Begins a brief transaction. SQLite ignores the name. The leader's database process recognizes this exact text and may
 * disconnect a client that goes silent inside the transaction. On the pinned engine, it shares its commit.
 */
export const BEGIN_BRIEF = 'BEGIN IMMEDIATE TRANSACTION brief';
/** Like {@link BEGIN_BRIEF}, but waits until all earlier transactions are committed, and never shares its commit. */
export const BEGIN_BRIEF_EXCLUSIVE = 'BEGIN EXCLUSIVE TRANSACTION brief';

const BEGIN = classify(BEGIN_BRIEF);
const COMMIT = classify('COMMIT');
const ROLLBACK = classify('ROLLBACK');
const PING = classify('SELECT 1');

/** The caller must hold the session lock. */
export class BriefTransactions {
  constructor(
    private readonly channel: Channel,
    private readonly runner: StatementRunner,
    private readonly transaction: TransactionState,
  ) {}

  /**
   * Calls `work` in a new transaction and commits it.
   *
   * @throws DqliteError with an unknown outcome only if COMMIT was sent
   */
  async run<T>(
    deadline: Deadline,
    work: () => Promise<T>,
    commitDeadline = (): Deadline => deadline,
  ): Promise<T> {
    const startedAt = performance.now();
    this.transaction.enterBrief();
    try {
      await this.runner.command(BEGIN, [], deadline);
      const result = await work();
      // Ping before a late COMMIT, because a process that was paused reads its last response before it sees the
      // disconnect. A lost ping can be retried, whereas a lost COMMIT has an unknown outcome.
      if (performance.now() - startedAt >= CHECK_AFTER_MS) {
        await this.runner.rows(PING, [], commitDeadline());
      }
      await this.runner.command(COMMIT, [], commitDeadline());
      return result;
    } catch (error) {
      await this.rollBackQuietly(new Deadline({ deadlineMs: CLEAN_UP_MS }));
      throw error;
    } finally {
      this.transaction.leaveBrief();
    }
  }

  /** Runs one statement with the effect that it would have outside a transaction. */
  async runStatement(
    statement: Statement,
    parameters: readonly SqlParameter[],
    deadline: Deadline,
  ): Promise<ExecResult> {
    const result = await this.run(deadline, () =>
      this.runner.command(statement, parameters, deadline).catch((error: unknown) => {
        // SQLite has undone the statement, except for the rows that OR FAIL keeps.
        if (isDqliteError(error, 'CONSTRAINT') && this.transaction.status === 'open') return error;
        throw error;
      }),
    );
    if (isDqliteError(result)) throw result;
    return result;
  }

  /** Rolls back any open transaction, and closes the connection if that fails. Never throws. */
  async rollBackQuietly(deadline: Deadline): Promise<void> {
    if (this.channel.ended !== undefined || this.transaction.status === 'none') return;
    try {
      await this.runner.command(ROLLBACK, [], deadline);
    } catch (error) {
      this.channel.destroy(toError(error));
    }
  }
}
