/** Runs asynchronous tasks one at a time, in the order of submission. */

export class SerialQueue {
  private last: Promise<unknown> = Promise.resolve();
  private unfinished = 0;

  /** Whether no task is running or queued. */
  get isIdle(): boolean {
    return this.unfinished === 0;
  }

  /** Runs `change` after all earlier tasks have settled, even if they rejected. */
  run<T>(change: () => Promise<T>): Promise<T> {
    this.unfinished += 1;
    const result = this.last.then(change).finally(() => {
      this.unfinished -= 1;
    });
    this.last = result.catch(() => undefined);
    return result;
  }
}
