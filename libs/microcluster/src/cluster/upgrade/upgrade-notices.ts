/** Wakes a member that waits for others to be upgraded (protocol.md, "Schema versions"). */
import { addAbortHandler, removeAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import type { Peers } from '../peers/peers.js';

/** Sends a notice to all other members. An offline member checks again by itself, so keep the timeout short. */
export function sendUpgradeNotice(peers: Pick<Peers, 'notify'>, timeoutMs: number): Promise<void> {
  return peers.notify('upgrade-notice', (client) =>
    client.patchDatabase({ notification: true, timeoutMs }),
  );
}

/**
 * Notices come from `PATCH /core/internal/database`, and from this member when it removes one that blocked the upgrade.
 */
export class UpgradeNotices {
  private notices = 0;
  private readonly waiting = new Set<() => void>();

  /** The number of notices so far. Read it before a check, and pass it to {@link wait}. */
  get count(): number {
    return this.notices;
  }

  /** Calls `listener` for every further notice. */
  onNotice(listener: () => void): void {
    this.waiting.add(listener);
  }

  /** Wakes all current waiters, and those that read {@link count} earlier and are about to wait. */
  notify(): void {
    this.notices += 1;
    for (const wake of this.waiting) {
      wake();
    }
  }

  /**
   * Resolves when there have been more than `since` notices, or after `timeoutMs`.
   *
   * @throws the reason of `signal` if it aborts
   */
  async wait(since: number, timeoutMs: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.notices !== since) return;
    await new Promise<void>((resolve, reject) => {
      const done = () => {
        clearTimeout(timer);
        this.waiting.delete(done);
        removeAbortHandler(signal, done);
        if (signal.aborted) reject(signal.reason);
        else resolve();
      };
      const timer = setTimeout(done, timeoutMs);
      this.waiting.add(done);
      addAbortHandler(signal, done);
    });
  }
}
