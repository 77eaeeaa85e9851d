/** The current condition of the link between two members. */
import { EventEmitter, once } from 'node:events';
import { performance, sleep } from '@microcluster/dqlite/internal/timers';

/** The latency of a link. */
export interface Slowness {
  /** The delay added in each direction, in milliseconds. At least 0. */
  readonly delayMs: number;
  /** The maximum random extra delay, in milliseconds. Data on one connection stays in order. Default 0. */
  readonly jitterMs?: number;
}

/**
 * Decides when data may pass. Blocked data is held and not dropped, because TCP would retransmit it once the network
 * recovers.
 */
export class LinkState {
  private readonly events = new EventEmitter().setMaxListeners(0);
  private readonly holders = new Set<string>();
  private slowness: Required<Slowness> = { delayMs: 0, jitterMs: 0 };

  /**
   * Blocks the link.
   *
   * @param holder the reason for the block. The link stays blocked until all holders have released it.
   */
  hold(holder: string): void {
    this.holders.add(holder);
  }

  /** Removes one block. When the last one is removed, the held data is delivered. */
  release(holder: string): void {
    this.holders.delete(holder);
    if (this.holders.size === 0) this.events.emit('release');
  }

  slow({ delayMs, jitterMs = 0 }: Slowness): void {
    this.slowness = { delayMs, jitterMs };
  }

  /** The time at which data that arrives now is due, on the `performance.now()` clock. */
  dueTime(): number {
    const { delayMs, jitterMs } = this.slowness;
    return performance.now() + delayMs + Math.random() * jitterMs;
  }

  /**
   * Resolves at `due`, or later if the link is blocked.
   *
   * @throws Error if `signal` aborts
   */
  async waitUntilDue(due: number, signal: AbortSignal): Promise<void> {
    const left = due - performance.now();
    if (left > 0) await sleep(left, { signal });
    while (this.holders.size > 0) await once(this.events, 'release', { signal });
    signal.throwIfAborted();
  }
}
