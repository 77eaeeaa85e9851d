/** Detects a blocked event loop. While it is blocked, the process cannot respond to any request. */
import {
  alignedMs,
  clearTimeout,
  performance,
  setTimeout,
} from '@microcluster/dqlite/internal/timers';
import type { OnApplicationShutdown, OnModuleInit } from '@nestjs/common';

/** A longer delay fails the liveness check. Probes, heartbeats and clients time out well before it. */
export const MAX_EVENT_LOOP_DELAY_MS = 5_000;

/** Samples the event loop delay ten times per `timeoutMs`. Its timer does not keep the process alive. */
export class EventLoopMonitor implements OnModuleInit, OnApplicationShutdown {
  private readonly intervalMs: number;
  private timer: NodeJS.Timeout | undefined;
  private dueAt = Infinity;
  private lastDelayMs = 0;

  /** @param timeoutMs the maximum allowed delay; see {@link MAX_EVENT_LOOP_DELAY_MS} */
  constructor(readonly timeoutMs: number) {
    this.intervalMs = timeoutMs / 10;
  }

  onModuleInit(): void {
    this.scheduleSample();
  }

  onApplicationShutdown(): void {
    clearTimeout(this.timer);
    this.dueAt = Infinity;
    this.lastDelayMs = 0;
  }

  /**
   * The delay of the last sample, or of the overdue next one; never negative. A probe that waited for a blocked loop is
   * handled before the following sample, so its response reports the delay.
   */
  get delayMs(): number {
    return Math.max(this.lastDelayMs, performance.now() - this.dueAt, 0);
  }

  private scheduleSample(): void {
    const delayMs = alignedMs(this.intervalMs);
    this.dueAt = performance.now() + delayMs;
    this.timer = setTimeout(() => {
      this.lastDelayMs = performance.now() - this.dueAt;
      this.scheduleSample();
    }, delayMs).unref();
  }
}
