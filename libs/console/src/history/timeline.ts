/** A clock for samples. It is close to Unix time, but never jumps while the process runs, and never goes back. */
import { currentDate, performance } from '@microcluster/nest/timers';

export interface Clocks {
  /** Unix time in milliseconds, which may jump. */
  wall(): number;
  monotonic(): number;
}

const SYSTEM_CLOCKS: Clocks = {
  wall: () => currentDate().getTime(),
  monotonic: () => performance.now(),
};

export class Timeline {
  private origin: number;

  constructor(private readonly clocks = SYSTEM_CLOCKS) {
    this.origin = clocks.wall() - clocks.monotonic();
  }

  /** In milliseconds. */
  now(): number {
    return this.origin + this.clocks.monotonic();
  }

  /** The timeline minus the wall clock. It changes when the wall clock jumps. */
  get aheadMs(): number {
    return this.now() - this.clocks.wall();
  }

  /** Continues the timeline of an earlier process. Only the wall clock can tell how long the daemon was down. */
  resume(earlier: { readonly aheadMs: number; readonly notBeforeMs: number }): void {
    const now = Math.max(this.clocks.wall() + earlier.aheadMs, earlier.notBeforeMs);
    this.origin = now - this.clocks.monotonic();
  }
}
