/**
 * Streams a result in parts rather than rows, because each step of an async iterator costs as much as decoding a small
 * row.
 */
import type { Deadline } from '../deadline.js';
import { requestParts, type QueryResult } from './exchanges.js';
import { RowBuffer, type RowSource, type StreamedRow } from './row-buffer.js';
import type { Effect } from './server-failure.js';

export interface ResultStreamOptions extends RowSource {
  readonly frame: Buffer;
  readonly effect: Effect;
  /** Applies to each wait for rows, not to the whole stream. */
  readonly deadline: Deadline;
  /** Whether the connection must stay open if the consumer stops early, because it has an open transaction. */
  readonly keepConnection: () => boolean;
}

/** The rows of all parts, one by one. */
export async function* rowsOf(
  parts: AsyncGenerator<QueryResult, void, undefined>,
): AsyncGenerator<StreamedRow, void, undefined> {
  for await (const { columns, rows } of parts) for (const row of rows) yield { columns, row };
}

/** Sends the query at the first `next()`. */
export async function* streamResult(
  options: ResultStreamOptions,
): AsyncGenerator<QueryResult, void, undefined> {
  const { channel, frame, effect, deadline } = options;
  const buffer = new RowBuffer(options);
  const exchange = requestParts(channel, frame, effect, deadline, buffer);
  try {
    for (;;) {
      const part = await buffer.take();
      if (part === undefined) return;
      yield part;
      channel.extend(exchange, deadline.ms);
    }
  } finally {
    await cancel(buffer, options);
  }
}

/**
 * Cancels a result by closing its connection. Inside a transaction, it reads and discards the remaining rows instead.
 */
async function cancel(buffer: RowBuffer, options: ResultStreamOptions): Promise<void> {
  if (buffer.isComplete) return;
  if (!options.keepConnection()) {
    options.channel.destroy(new Error('the result stream was closed early'));
    return;
  }
  options.channel.resume();
  try {
    do buffer.discard();
    while ((await buffer.take()) !== undefined);
  } catch {
    // Ignore the error. The next statement of the transaction reports it.
  }
}
