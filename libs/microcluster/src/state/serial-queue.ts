/** Makes changes one after the other, so that each finds what the one before has left. */

export class SerialQueue {
  private last: Promise<unknown> = Promise.resolve();
  private unfinished = 0;

  /** Whether nothing runs or waits. */
  get isIdle(): boolean {
    return this.unfinished === 0;
  }

  /** Runs `change` when all earlier ones have ended, well or not. */
  run<T>(change: () => Promise<T>): Promise<T> {
    this.unfinished += 1;
    const result = this.last.then(change).finally(() => {
      this.unfinished -= 1;
    });
    this.last = result.catch(() => undefined);
    return result;
  }
}
