/**
 * Lets a load balancer stop sending requests before the member stops accepting them. Otherwise, a request can be sent
 * just as its connection closes, and the load balancer cannot know whether a retry is safe.
 */
import { performance, sleep } from '@microcluster/dqlite/internal/timers';

/** Enough for two failed probes at an interval of 1 s, after a cached report has expired. */
const DRAIN_MS = 3_000;
/** After this long without a probe, the member assumes that it has no load balancer. */
const SILENCE_MS = 10_000;

export class LoadBalancerDrain {
  /** Monotonic, in milliseconds. */
  private probedAt = -Infinity;
  private draining: Promise<void> | undefined;

  /** Whether the member must report that it is not ready, although it still serves. */
  get hasBegun(): boolean {
    return this.draining !== undefined;
  }

  recordProbe(): void {
    this.probedAt = performance.now();
  }

  /** Resolves at once if there is no load balancer. Idempotent, and never rejects. */
  async drain(): Promise<void> {
    if (performance.now() - this.probedAt < SILENCE_MS) this.draining ??= sleep(DRAIN_MS);
    await this.draining;
  }
}
