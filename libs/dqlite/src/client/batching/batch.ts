/** The writes that wait for a group commit, and those that share one transaction. */
import type { DqliteError } from '../../errors/index.js';
import { clearTimeout, setTimeout } from '../../timers.js';
import type { Receiver } from '../connection/exchanges.js';
import type { Sequence, StepResult } from '../connection/sequence.js';
import { outcomeUnknown } from '../connection/server-failure.js';
import type { PreparedWrite } from '../connection/write-batch.js';
import { Deadline } from '../deadline.js';
import type { Waiter } from '../fifo-lock.js';
import type { StatementOptions } from '../leader/statement-options.js';
import type { Statement } from '../../sql/statement.js';
import { SLOW_MS } from './slow-statements.js';

/**
 * Limits the encoded size of a batch, because its writes wait for one another, and the Raft log keeps its latest entries in memory.
 */
const MAX_BYTES = 256 * 1024;

/** The subject of timeout and abort messages. */
export const OPERATION = 'A request to the database';

/** A write outside any transaction. */
export interface Write {
  /** The first of the steps that writes. */
  readonly statement: Statement;
  readonly steps: Sequence;
  readonly deadline: Deadline;
  readonly options: StatementOptions | undefined;
}

/** The result of each step. */
export type WriteResult = readonly StepResult[];

/** A write whose caller is waiting for the result. */
export interface PendingWrite {
  readonly write: Write;
  readonly caller: Receiver<WriteResult>;
  /**
   * Its entry in the write lock's queue, which enforces the deadline. Kept until the result is final, so that a retry
   * keeps its position.
   */
  waiter: Waiter | undefined;
  /** Set while the write is in a batch that was sent, unless the caller has canceled it. */
  batch: Batch | undefined;
  /** Whether the write must run in its own transaction from now on. */
  isUnbatchable: boolean;
  /** Set if the write cannot be retried because the client has closed. */
  closedError: DqliteError | undefined;
  /** The error of an earlier attempt whose outcome is unknown. */
  unknownOutcome: unknown;
}

/** The writes of one transaction. */
export class Batch {
  readonly address: string;
  readonly writes: PreparedWrite[] = [];
  readonly entries: PendingWrite[] = [];
  readonly #abort = new AbortController();
  /** Expires when every write in the batch has timed out or been aborted, or the batch is interrupted. */
  readonly deadline = new Deadline({ signal: this.#abort.signal, deadlineMs: Infinity });
  #bytes = 0;
  #isExecuted = false;
  #interruption: NodeJS.Timeout | undefined;

  constructor(address: string) {
    this.address = address;
  }

  /** @returns false if the batch is full */
  add(pending: PendingWrite, write: PreparedWrite): boolean {
    for (const { frame } of write) this.#bytes += frame.length;
    if (this.writes.length > 0 && this.#bytes > MAX_BYTES) return false;
    this.writes.push(write);
    this.entries.push(pending);
    pending.batch = this;
    return true;
  }

  /** Records that no statement is running any more. From here on, an interruption could make the outcome unknown. */
  executed(): void {
    this.#isExecuted = true;
    clearTimeout(this.#interruption);
  }

  /** Detaches a write that timed out or was aborted. The others continue. @returns its `OUTCOME_UNKNOWN` error */
  cancel(pending: PendingWrite): DqliteError {
    pending.batch = undefined;
    if (this.entries.every(({ batch }) => batch !== this)) this.#abort.abort();
    else if (!this.#isExecuted) {
      // Interrupt the batch, because the canceled write may never finish. The other writes then run separately.
      this.#interruption ??= setTimeout(() => this.#abort.abort(), SLOW_MS);
    }
    return outcomeUnknown(pending.write.deadline.error(OPERATION), this.address);
  }
}
