/** Tracks the transaction on a connection. Does no I/O. */
import type { Statement } from '../../sql/statement.js';
import type { Effect } from './server-failure.js';
import { EXCLUSIVE_GRANT, type Grant } from './write-queue.js';

/** `ended` means that an error aborted the transaction, and only a ROLLBACK makes the connection usable again. */
export type TransactionStatus = 'none' | 'open' | 'ended';

export class TransactionState {
  /** What the leader reported when the open transaction began. */
  grant: Grant = EXCLUSIVE_GRANT;
  #status: TransactionStatus = 'none';
  #current: symbol | undefined;
  /** Whether BEGIN opened the transaction. Otherwise the outermost savepoint did, and releasing it commits. */
  #begun = false;
  #wrote = false;
  #isImmediate = false;
  #savepoints: string[] = [];
  #isBrief = false;

  get status(): TransactionStatus {
    return this.#status;
  }

  /**
   * Identifies the transaction uniquely, across all connections, until it is committed or rolled back. Undefined if
   * there is no transaction, or a brief one.
   */
  get current(): symbol | undefined {
    return this.#isBrief ? undefined : this.#current;
  }

  get isBrief(): boolean {
    return this.#isBrief;
  }

  /** Whether the open transaction has written. */
  get hasWritten(): boolean {
    return this.#isBrief || (this.#status === 'open' && this.#wrote);
  }

  /** Whether the transaction that is open, or whose BEGIN has been sent, needs the write lock. */
  get isWriter(): boolean {
    return this.#isImmediate || this.hasWritten;
  }

  /**
   * The status that the caller sees. A brief transaction, which the client opens implicitly (`brief-transaction.ts`),
   * looks like a single statement to the caller.
   */
  get callerStatus(): TransactionStatus {
    return this.#isBrief ? 'none' : this.#status;
  }

  /** Records that the client is about to open a brief transaction. */
  enterBrief(): void {
    this.#isBrief = true;
  }

  /** Records that the brief transaction was committed, rolled back, or lost with the connection. */
  leaveBrief(): void {
    this.#isBrief = false;
    this.#reset('none');
  }

  /** What `statement` may have changed if its response is lost. */
  effectOf(statement: Statement): Effect {
    if (this.#status !== 'open') {
      return statement.writes && statement.kind !== 'begin' && statement.kind !== 'commit'
        ? 'durable'
        : 'none';
    }
    return this.#wrote && this.commits(statement) ? 'durable' : 'transaction';
  }

  /** Records that `statement` is being sent. A write may take effect even if no response arrives. */
  sending(statement: Statement): void {
    if (statement.writes && statement.kind !== 'commit') this.#wrote = true;
    if (this.#status === 'none') this.#isImmediate = statement.kind === 'begin' && statement.writes;
  }

  /** Records the success of `statement`. */
  succeeded(statement: Statement): void {
    switch (statement.kind) {
      case 'begin':
        this.#open(true);
        return;
      case 'commit':
      case 'rollback':
        this.#reset('none');
        return;
      case 'savepoint':
        this.#applySavepoint(statement);
        return;
      default:
        if (this.#status === 'none') this.#wrote = false;
    }
  }

  /** Records that COMMIT has an unknown outcome. A later rollback must not report that the transaction had no effect. */
  mayHaveCommitted(): void {
    this.grant = { ...this.grant, isProvisional: false };
  }

  /** Records that an error aborted the transaction. */
  endedByError(): void {
    this.#reset('ended');
  }

  /** Whether success of `statement` would commit the open transaction. */
  commits(statement: Statement): boolean {
    if (statement.kind === 'commit') return true;
    const { savepoint } = statement;
    if (savepoint?.action !== 'release' || this.#begun) return false;
    return this.#savepoints.lastIndexOf(savepoint.name) === 0;
  }

  #applySavepoint({ savepoint }: Statement): void {
    if (savepoint === undefined) return;
    const { action, name } = savepoint;
    if (action === 'open') {
      if (this.#status === 'none') this.#open(false);
      this.#savepoints.push(name);
      return;
    }
    const at = this.#savepoints.lastIndexOf(name);
    if (at === -1) return;
    this.#savepoints.length = action === 'release' ? at : at + 1;
    if (this.#savepoints.length === 0 && !this.#begun) this.#reset('none');
  }

  #open(begun: boolean): void {
    this.#status = 'open';
    this.#current = Symbol('transaction');
    this.#begun = begun;
    this.#wrote = false;
  }

  #reset(status: 'none' | 'ended'): void {
    this.#status = status;
    if (status === 'none') this.#current = undefined;
    this.grant = EXCLUSIVE_GRANT;
    this.#begun = false;
    this.#wrote = false;
    this.#isImmediate = false;
    this.#savepoints = [];
  }
}
