/** Delays a reset until the requests that removed this member have been responded to (protocol.md, "Reset"). */

/** Counts the requests in flight whose response a reset would interrupt. */
export class PendingResponses {
  private held = 0;
  private released: (() => void)[] = [];

  /** Registers a request. @returns an idempotent function to call once the response has been sent */
  expect(): () => void {
    this.held += 1;
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.held -= 1;
      if (this.held === 0) for (const resolve of this.released.splice(0)) resolve();
    };
  }

  /** Resolves when no such request is in flight. Each lasts as long as its caller waits for the `postRemove` hooks. */
  async wait(): Promise<void> {
    if (this.held > 0) await new Promise<void>((resolve) => this.released.push(resolve));
  }
}
