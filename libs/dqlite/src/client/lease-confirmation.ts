/** Decides when the statements and transactions of a lease are confirmed by the term check. */
import { dependsOnData, DqliteError, isDqliteError } from '../errors/index.js';
import type { DqliteConnection } from './connection/connection.js';
import { CLEAN_UP_MS } from './connection/statement-runner.js';
import { Deadline } from './deadline.js';
import { FifoLock } from './fifo-lock.js';
import type { Ticket } from './leader/quorum.js';
import type { StatementOptions } from './leader/statement-options.js';
import type { TermCheck } from './leader/term-check.js';
import type { Statement } from '../sql/statement.js';

/** One attempt of a statement. */
export interface LeaseAttempt {
  readonly statement: Statement;
  readonly connection: DqliteConnection;
  readonly deadline: Deadline;
  readonly options: StatementOptions | undefined;
  /** False inside a transaction, and at a level that needs no quorum. */
  readonly needsCheck: boolean;
  /** A stream still uses its connection when its first rows arrive. */
  readonly isStream: boolean;
}

/** A transaction that is confirmed at its end. */
interface Unconfirmed {
  readonly ticket: Ticket;
  readonly connection: DqliteConnection;
  /** That of the connection before BEGIN. */
  readonly progress: number;
  hasWritten: boolean;
}

export class LeaseConfirmation {
  readonly #terms: TermCheck;
  readonly #releaseConnection: (connection: DqliteConnection) => void;
  /** Keeps later statements behind one that is confirmed before it is sent. */
  readonly #order = new FifoLock('Waiting for an earlier statement of the lease');
  #transaction: Unconfirmed | undefined;

  /** @param releaseConnection called after a transaction, so that its connection is free while it waits for the voters */
  constructor(terms: TermCheck, releaseConnection: (connection: DqliteConnection) => void) {
    this.#terms = terms;
    this.#releaseConnection = releaseConnection;
  }

  /** Calls `send`, and settles with its outcome once that is confirmed. */
  run<T>(attempt: LeaseAttempt, send: () => Promise<T>): Promise<T> {
    const { statement, needsCheck } = attempt;
    if (this.#transaction !== undefined && statement.writes && statement.kind !== 'commit')
      this.#transaction.hasWritten = true;
    return needsCheck || this.#order.taken > 0 ? this.#runChecked(attempt, send) : send();
  }

  /** Calls `commit`, and confirms the transaction unless it has committed an entry. */
  async commit(deadline: Deadline, commit: () => Promise<unknown>): Promise<void> {
    if (this.#transaction?.hasWritten === false) this.#terms.askEarly(this.#transaction.ticket);
    try {
      await commit();
    } catch (error) {
      // `READS_UNCONFIRMED` would wrongly say that the transaction had no effect.
      if (isDqliteError(error, 'OUTCOME_UNKNOWN')) this.#transaction = undefined;
      if (dependsOnData(error)) await this.#confirmTransaction(deadline);
      throw error;
    }
    await this.#confirmTransaction(deadline);
  }

  /** Calls `rollBack`, and confirms the transaction. It ignores the caller's signal and deadline, which may be over. */
  async rollBack(rollBack: () => Promise<void>): Promise<void> {
    if (this.#transaction === undefined) return rollBack();
    this.#terms.askEarly(this.#transaction.ticket);
    try {
      await rollBack();
    } finally {
      await this.#confirmTransaction(new Deadline({ deadlineMs: CLEAN_UP_MS }));
    }
  }

  async #runChecked<T>(attempt: LeaseAttempt, send: () => Promise<T>): Promise<T> {
    const { statement, connection, deadline, options, needsCheck, isStream } = attempt;
    const ticket = this.#terms.begin();
    const beginsWrite = statement.kind === 'begin' && statement.writes;
    const mayWait = options?.confirmsAtEnd === true && options.consistency !== 'linearizable';
    const isAhead = !connection.reportsCommits || isStream || (beginsWrite && !mayWait);
    if (!this.#order.tryAcquire()) await this.#order.acquire(deadline);
    try {
      if (needsCheck && isAhead) await this.#terms.confirmAhead(ticket, connection, deadline);
    } finally {
      this.#order.release();
    }
    if (!needsCheck || isAhead) return send();
    const { progress } = connection;
    if (beginsWrite) {
      const result = await send();
      this.#transaction = { ticket, connection, progress, hasWritten: false };
      return result;
    }
    if (!statement.writes) this.#terms.askEarly(ticket);
    const result = await send().catch(async (error: unknown) => {
      if (dependsOnData(error)) await this.#confirmStatement(attempt, ticket, progress);
      throw error;
    });
    await this.#confirmStatement(attempt, ticket, progress);
    return result;
  }

  async #confirmStatement(attempt: LeaseAttempt, ticket: Ticket, progress: number): Promise<void> {
    const { statement, connection, deadline } = attempt;
    const mayBegin = statement.kind === 'begin' || statement.kind === 'savepoint';
    // A statement that was issued together with BEGIN belongs to that transaction.
    const { transaction } = connection;
    const hasJoined = !mayBegin && transaction !== undefined;
    if (hasJoined || connection.hasCommittedSince(progress)) return;
    try {
      await this.#terms.confirm(ticket, connection, deadline);
    } catch (error) {
      // Compare the transaction, because the lease may have been released in the meantime.
      if (transaction !== undefined && transaction === connection.transaction)
        await connection.session.release();
      throw error;
    }
  }

  async #confirmTransaction(deadline: Deadline): Promise<void> {
    if (this.#transaction === undefined) return;
    const { ticket, connection, progress } = this.#transaction;
    this.#transaction = undefined;
    if (connection.hasCommittedSince(progress)) return;
    try {
      await this.#terms.confirm(ticket, connection, deadline, () =>
        this.#releaseConnection(connection),
      );
    } catch (cause) {
      if (isDqliteError(cause, 'ABORTED')) throw cause;
      throw new DqliteError('READS_UNCONFIRMED', { address: connection.address }, { cause });
    }
  }
}
