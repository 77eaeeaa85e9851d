/** Delays a reset until the requests that removed this member have been responded to (protocol.md, "Reset"). */
import { sleep } from '@microcluster/dqlite/internal/timers';

/** The longest delay, in milliseconds. */
const WAIT_TIMEOUT_MS = 30_000;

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

  /** Resolves when no such request is in flight, or after the timeout, by default 30 s. */
  async wait(timeoutMs: number = WAIT_TIMEOUT_MS): Promise<void> {
    if (this.held === 0) return;
    const timer = new AbortController();
    const timeout = sleep(timeoutMs, { signal: timer.signal }).catch(() => undefined);
    await Promise.race([new Promise<void>((resolve) => this.released.push(resolve)), timeout]);
    timer.abort();
  }
}
