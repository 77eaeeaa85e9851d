/** Runs the writes of several callers in one transaction, with the results that they would have one after another. */
import type { Deadline } from '../deadline.js';
import type { Channel } from './channel.js';
import { encodeCommand, type EncodedStep, type Outcome, Pipeline } from './pipeline.js';
import { needsSavepoint } from './sequence.js';

/** The statements of one caller. */
export type PreparedWrite = readonly EncodedStep[];

/** A write in one pass. */
interface Attempt {
  readonly outcome: Outcome;
  /** Undefined for a single write, which SQLite undoes by itself. */
  readonly savepoint: string | undefined;
  /** Whether the pass rolls back to the savepoint directly after the write. */
  readonly isUndone: boolean;
}

/** After this many passes, the failures depend on one another, and most of a long pass would be discarded. */
const FULL_PASSES = 2;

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
 * Sends `writes` on a connection with an open transaction.
 *
 * The server cannot roll back conditionally, so each pass predicts which sequences fail: none at first, and then those
 * that failed when they last ran. The outcomes up to the first wrong prediction are final. The next pass rolls back to
 * that point.
 *
 * @throws DqliteError if the transaction must be rolled back, because it was aborted or a response is inconclusive.
 * With `OUTCOME_UNKNOWN`, one of the writes may have autocommitted.
 */
export async function sendBatch(
  channel: Channel,
  writes: readonly PreparedWrite[],
  deadline: Deadline,
): Promise<readonly Outcome[]> {
  const final: Outcome[] = [];
  const hasFailed: boolean[] = [];
  let rollBackTo: string | undefined;
  let size = writes.length;
  for (let pass = 1; final.length < writes.length || rollBackTo !== undefined; pass++) {
    const pipeline = new Pipeline(channel);
    if (rollBackTo !== undefined) pipeline.command(`ROLLBACK TO ${rollBackTo}`);
    else if (pass > 1) pipeline.guard();
    const start = final.length;
    const attempts = writes
      .slice(start, start + size)
      .map((write, at) => addAttempt(pipeline, write, start + at, hasFailed[start + at] === true));
    const { failure } = await pipeline.send(deadline);
    if (failure !== undefined) throw failure;
    for (const [at, { outcome }] of attempts.entries())
      hasFailed[start + at] = outcome.error !== undefined;
    rollBackTo = acceptOutcomes(attempts, final);
    if (pass >= FULL_PASSES) size = 2 * (final.length - start + 1);
  }
  return final;
}

function addAttempt(
  pipeline: Pipeline,
  write: PreparedWrite,
  position: number,
  isUndone: boolean,
): Attempt {
  if (!needsSavepoint(write))
    return { outcome: pipeline.add(write), savepoint: undefined, isUndone: false };
  const savepoint = `write_${position}`;
  pipeline.savepoint(savepoint);
  const outcome = pipeline.add(write);
  if (isUndone) pipeline.command(`ROLLBACK TO ${savepoint}`);
  return { outcome, savepoint, isUndone };
}

/** Appends the outcomes that are final. @returns the savepoint of the first wrong prediction */
function acceptOutcomes(attempts: readonly Attempt[], final: Outcome[]): string | undefined {
  for (const { outcome, savepoint, isUndone } of attempts) {
    const { error, results } = outcome;
    if (isUndone && error === undefined) return savepoint;
    final.push(outcome);
    if (isUndone || error === undefined) continue;
    if (savepoint !== undefined) return savepoint;
    // The write must not commit without its reads, and only a rollback of the whole transaction can undo it.
    if (results.length > 0) throw error;
  }
  return undefined;
}
