/** A bounded buffer between an arriving result and its consumer. */
import { DqliteError } from '../../errors/index.js';
import { StoredText, type SqlValue } from '../../values.js';
import type { RowsPart } from '../../wire/index.js';
import type { Channel } from './channel.js';

/** A row of a streamed result with the names of its columns. */
export interface StreamedRow {
  readonly columns: readonly string[];
  readonly row: SqlValue[];
}

export interface RowSource {
  readonly channel: Channel;
  /** Whether another statement is waiting for the connection, in which case no backpressure is applied. */
  readonly hasWaiters: () => boolean;
  /** Called when the last row has arrived, even if it has not been consumed yet. */
  readonly onArrived: () => void;
}

/**
 * How many typical rows are buffered for a slow consumer, at most 32 MiB. More costs memory; fewer makes the server
 * wait, which is unsafe (dqlite-protocol.md, rule 13).
 */
const BUFFERED_ROWS = 16_384;
/** A row counts toward the limit once for each multiple of this size, and at least once. */
const TYPICAL_ROW_BYTES = 2048;

/**
 * The server must not be kept waiting in the middle of a result (dqlite-protocol.md, rule 13). The buffer therefore
 * accepts rows eagerly, and applies backpressure only at a high-water mark.
 */
export class RowBuffer {
  #inbox: RowsPart[] = [];
  /** In reverse order, because `pop()` is cheap and `shift()` on a long array is not. */
  #outbox: RowsPart[] = [];
  #waitingRows = 0;
  #done = false;
  #error: DqliteError | undefined;
  #wake: (() => void) | undefined;

  constructor(private readonly source: RowSource) {}

  /** Whether the whole result has arrived, or has failed. */
  get isComplete(): boolean {
    return this.#done || this.#error !== undefined;
  }

  part(part: RowsPart): void {
    this.#inbox.push(part);
    this.#waitingRows += weightOf(part);
    this.#done = part.done;
    if (this.#done) this.source.onArrived();
    else if (this.#waitingRows >= BUFFERED_ROWS && !this.source.hasWaiters())
      this.source.channel.pause();
    this.#wake?.();
  }

  fail(error: DqliteError): void {
    this.#error ??= error;
    this.#wake?.();
  }

  /** Discards the buffered rows. */
  discard(): void {
    this.#inbox = [];
    this.#outbox = [];
    this.#waitingRows = 0;
  }

  /** The next part; undefined at the end of the result. */
  async take(): Promise<RowsPart | undefined> {
    for (;;) {
      if (this.#outbox.length === 0) {
        this.#outbox = this.#inbox.toReversed();
        this.#inbox = [];
      }
      const part = this.#outbox.pop();
      if (part !== undefined) {
        const wasFull = this.#waitingRows >= BUFFERED_ROWS;
        this.#waitingRows -= weightOf(part);
        if (wasFull && this.#waitingRows < BUFFERED_ROWS) this.source.channel.resume();
        return part;
      }
      if (this.#error !== undefined) throw this.#error;
      if (this.#done) return undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}

/** The number of rows in a part, scaled up if they are large. The first row is taken as representative. */
function weightOf({ rows }: RowsPart): number {
  let bytes = 0;
  for (const value of rows[0] ?? []) bytes += lengthOf(value);
  return rows.length * Math.max(1, bytes / TYPICAL_ROW_BYTES);
}

function lengthOf(value: SqlValue | StoredText): number {
  if (value instanceof StoredText) return value.bytes.length;
  return typeof value === 'string' || Buffer.isBuffer(value) ? value.length : 0;
}
