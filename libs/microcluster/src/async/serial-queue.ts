/** Runs asynchronous tasks one at a time, in the order of submission. */
import { untilAbort } from '@microcluster/dqlite/until-abort';

export class SerialQueue {
  private last: Promise<void> = Promise.resolve();
  private unfinished = 0;

  /** The number of running and queued tasks. */
  get size(): number {
    return this.unfinished;
  }

  /**
   * Runs `task` after all earlier tasks have settled, even if they rejected.
   *
   * @param signal rejects the wait immediately with its reason, but does not abort a task that has started
   */
  run<T>(task: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const turn = this.last;
    this.unfinished += 1;
    const result = (signal === undefined ? turn : untilAbort(turn, signal))
      .then(() => {
        signal?.throwIfAborted();
        return task();
      })
      .finally(() => (this.unfinished -= 1));
    // A task that leaves early must not let its successor overtake the tasks ahead of both.
    this.last = Promise.allSettled([turn, result]).then(() => undefined);
    return result;
  }
}
