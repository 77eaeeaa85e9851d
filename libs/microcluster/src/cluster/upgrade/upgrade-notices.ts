/** Wakes a member that waits for others to be upgraded (protocol.md, "Schema versions"). */
import { clearTimeout, setTimeout } from '@microcluster/dqlite/timers';

/** Given by `PATCH /core/internal/database`, and by this member itself when it has removed one that was waited for. */
export class UpgradeNotices {
  private given = 0;
  private readonly waiting = new Set<() => void>();

  /** How many there were; to be read before looking, and handed to {@link wait}. */
  get count(): number {
    return this.given;
  }

  /** Wakes everybody who waits now, or who has looked before now and is about to wait. */
  give(): void {
    this.given += 1;
    for (const wake of this.waiting) {
      wake();
    }
  }

  /**
   * Resolves at the next notice after the first `since`, or after `limitMs`.
   *
   * @throws the reason of `signal` when that aborts
   */
  async wait(since: number, limitMs: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.given !== since) return;
    await new Promise<void>((resolve, reject) => {
      const done = () => {
        clearTimeout(timer);
        this.waiting.delete(done);
        signal.removeEventListener('abort', aborted);
        resolve();
      };
      const aborted = () => {
        clearTimeout(timer);
        this.waiting.delete(done);
        reject(signal.reason);
      };
      const timer = setTimeout(done, limitMs);
      this.waiting.add(done);
      signal.addEventListener('abort', aborted, { once: true });
    });
  }
}
