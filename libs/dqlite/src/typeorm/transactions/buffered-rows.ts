/** The rows of a stream, with the option to read the rest into memory before the consumer needs it. */
import type { Deadline } from '../../client/deadline.js';
import type { SqlRow } from '../../engine/engine.js';

type NextRow = Promise<IteratorResult<SqlRow>>;

export class BufferedRows {
  private readonly source: AsyncIterator<SqlRow>;
  /** Holds promises, so that an error reaches the consumer after the rows that preceded it. */
  private readonly buffer: (NextRow | undefined)[] = [];
  private position = 0;
  private isComplete = false;

  constructor(source: AsyncIterable<SqlRow>) {
    this.source = source[Symbol.asyncIterator]();
  }

  next(): NextRow {
    const buffered = this.buffer[this.position];
    if (buffered === undefined) return this.source.next();
    this.buffer[this.position] = undefined;
    this.position += 1;
    return buffered;
  }

  /** Reads the remaining rows, which ends the statement. */
  async bufferAll(deadline: Deadline): Promise<void> {
    while (!this.isComplete) {
      deadline.check('Buffering an open stream before a nested transaction');
      const next = this.source.next();
      this.buffer.push(next);
      this.isComplete = await next.then(
        ({ done }) => done === true,
        () => true,
      );
    }
  }

  async close(): Promise<void> {
    await this.source.return?.();
  }
}
