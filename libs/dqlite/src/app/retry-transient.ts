/** Retries membership operations that fail with transient errors. */
import { isDqliteError, LEADER_LOST } from '../errors/index.js';
import { sleep } from '../timers.js';

const PAUSE_MS = 250;

/**
 * Runs `work` until it succeeds, `signal` aborts, or it fails permanently. Elections, lost connections and changes in
 * progress are transient. `work` must reread the cluster's state each time, because an attempt whose response was lost
 * may have succeeded.
 */
export async function retryTransient<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (signal.aborted || !isTransient(error)) throw error;
      await sleep(PAUSE_MS, { signal }).catch(() => {
        throw error;
      });
    }
  }
}

function isTransient(error: unknown): boolean {
  return isDqliteError(error, ...LEADER_LOST, 'OUTCOME_UNKNOWN', 'BUSY');
}
