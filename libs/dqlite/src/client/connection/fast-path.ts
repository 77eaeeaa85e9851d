/**
 * Runs a statement outside a transaction without promises. It sends synchronously, and calls the receiver synchronously
 * when the response arrives, so that the server does not wait for the client's event loop.
 */
import type { SqlParameter } from '../../values.js';
import type { Deadline } from '../deadline.js';
import { withWrittenNames } from '../../sql/quoted-names.js';
import type { Statement } from '../../sql/statement.js';
import type { BriefTransactions } from './brief-transaction.js';
import type { Capabilities } from './capabilities.js';
import type { Channel } from './channel.js';
import { sendForOne, sendForRows, type QueryResult, type Receiver } from './exchanges.js';
import type { SessionLock } from './session-lock.js';
import type { StatementFrames } from './statement-frames.js';
import {
  isStatementMissing,
  type ExecResult,
  type StatementRunner,
  withOwnId,
} from './statement-runner.js';
import type { TransactionState } from './transaction-state.js';
import { mustQueue } from './write-queue.js';

/** The parts of the session that the fast path shares with it. */
export interface SessionParts {
  readonly channel: Channel;
  readonly server: Capabilities;
  readonly frames: StatementFrames;
  readonly transaction: TransactionState;
  readonly runner: StatementRunner;
  readonly lock: SessionLock;
  readonly brief: BriefTransactions;
}

type OrdinaryRun<T> = (
  statement: Statement,
  parameters: readonly SqlParameter[],
  deadline: Deadline,
) => Promise<T>;

export class FastPath {
  /** @param session continues if the server has lost a prepared statement */
  constructor(
    private readonly parts: SessionParts,
    private readonly session: { exec: OrdinaryRun<ExecResult>; query: OrdinaryRun<QueryResult> },
  ) {}

  /**
   * Sends a plain write.
   *
   * @returns false if the fast path does not apply, in which case nothing was sent
   * @throws DqliteError INVALID_PARAMETER
   */
  tryExec(
    statement: Statement,
    parameters: readonly SqlParameter[],
    deadline: Deadline,
    receiver: Receiver<ExecResult>,
  ): boolean {
    if (statement.kind !== 'write' || statement.useQuery) return false;
    const frame = this.#tryLock('exec', statement, parameters);
    if (frame === undefined) return false;
    const retry = (): Promise<ExecResult> => this.session.exec(statement, parameters, deadline);
    const queueIfBusy = (reason: unknown): void => {
      if (!mustQueue(this.parts.server, statement, reason)) return receiver.failed(reason);
      const { lock, brief } = this.parts;
      lock
        .run(deadline, () => brief.runStatement(statement, parameters, deadline))
        .then(receiver.done, receiver.failed);
    };
    const queuing = { ...receiver, failed: queueIfBusy };
    const { done, failed } = this.#unlocking(statement, queuing, retry);
    sendForOne(this.parts.channel, 'result', frame, 'durable', deadline, {
      done: (result) => done(withOwnId(statement, result, this.parts.server.isPinned)),
      failed,
    });
    return true;
  }

  /** Sends a plain read. See {@link tryExec}. */
  tryQuery(
    statement: Statement,
    parameters: readonly SqlParameter[],
    deadline: Deadline,
    receiver: Receiver<QueryResult>,
  ): boolean {
    if (statement.kind !== 'read') return false;
    const frame = this.#tryLock('query', statement, parameters);
    if (frame === undefined) return false;
    const retry = (): Promise<QueryResult> => this.session.query(statement, parameters, deadline);
    const { done, failed } = this.#unlocking(statement, receiver, retry);
    sendForRows(this.parts.channel, frame, 'none', deadline, {
      done: (result) => done(withWrittenNames(statement, result)),
      failed,
    });
    return true;
  }

  /**
   * Acquires the lock and returns the encoded statement, if the connection is free and no other request has to be sent
   * first.
   */
  #tryLock(
    type: 'exec' | 'query',
    statement: Statement,
    parameters: readonly SqlParameter[],
  ): Buffer | undefined {
    if (!this.parts.lock.isFree || this.parts.transaction.status !== 'none') return undefined;
    const frame = this.parts.frames.ready(type, statement, parameters);
    return frame !== undefined && this.parts.lock.tryAcquire() ? frame : undefined;
  }

  /** Wraps `receiver` so that the lock is released before it is called. */
  #unlocking<T>(statement: Statement, receiver: Receiver<T>, retry: () => Promise<T>): Receiver<T> {
    return {
      done: (result) => {
        this.parts.runner.succeeded(statement);
        this.parts.lock.release();
        receiver.done(result);
      },
      failed: (reason) => {
        this.parts.lock.release();
        if (!isStatementMissing(reason)) return receiver.failed(reason);
        this.parts.frames.clearCache();
        retry().then(receiver.done, receiver.failed);
      },
    };
  }
}
