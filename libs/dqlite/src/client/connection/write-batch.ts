/** Runs the writes of several callers in one transaction, with the results that they would have one after another. */
import type { Deadline } from '../deadline.js';
import type { Channel } from './channel.js';
import { encodeCommand } from './exchanges.js';
import type { EncodedStep, Outcome, Pipeline } from './pipeline.js';
import { needsSavepoint } from './sequence.js';

/** The statements of one caller. */
export type PreparedWrite = readonly EncodedStep[];

const TEMP_IN_MEMORY = encodeCommand('PRAGMA temp_store = MEMORY');
const TEMP_DEFAULT = encodeCommand('PRAGMA temp_store = DEFAULT');

/**
 * Keeps the savepoint journal of the next transaction in memory. Beyond 64 KiB, SQLite would move it to a temporary
 * file, which is slower and needs a writable folder. SQLite reads the setting at BEGIN.
 *
 * @returns a function to call after BEGIN, so that large sorts still use files
 */
export function journalInMemory(channel: Channel): () => void {
  channel.notify(TEMP_IN_MEMORY);
  return () => channel.notify(TEMP_DEFAULT);
}

/**
 * Sends `writes` on a connection with an open transaction. A sequence that fails is undone before the next write runs.
 *
 * @throws DqliteError if the transaction must be rolled back, because it was aborted or a response is inconclusive.
 * With `OUTCOME_UNKNOWN`, one of the writes may have autocommitted.
 */
export async function sendBatch(
  pipeline: Pipeline,
  writes: readonly PreparedWrite[],
  deadline: Deadline,
): Promise<readonly Outcome[]> {
  const unprotected: Outcome[] = [];
  const outcomes = writes.map((write, at) => {
    if (needsSavepoint(write)) {
      pipeline.savepoint(`write_${at}`);
      return pipeline.add(write, `ROLLBACK TO write_${at}`);
    }
    // SQLite undoes a single write by itself.
    const outcome = pipeline.add(write);
    unprotected.push(outcome);
    return outcome;
  });
  const { failure } = await pipeline.send(deadline);
  if (failure !== undefined) throw failure;
  // A write must not commit without its reads, and only a rollback of the whole transaction can undo it.
  const error = unprotected.find((it) => it.error !== undefined && it.results.length > 0)?.error;
  if (error !== undefined) throw error;
  return outcomes;
}
