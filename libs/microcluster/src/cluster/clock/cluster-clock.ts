/** The time for decisions that cannot be undone. See DESIGN.md. */
import { currentDate, performance } from '@microcluster/dqlite/internal/timers';
import { CLOCK_TOLERANCE_MS, shifted, type ClusterTime } from './decide-time.js';

/** A clock that has run this long without a step is trusted, in milliseconds. It exceeds the lifetime of a session. */
const TRUSTED_AFTER_MS = 24 * 3_600_000;

/** Holds the result of `ClockWatch`, and advances it with the monotonic clock. */
export class ClusterClock {
  /** The cluster's time minus the monotonic clock. */
  private offset: ClusterTime | undefined;
  /** The offset of {@link now} from the monotonic clock, and the monotonic time of its last step. */
  private steady = { offset: Infinity, since: 0 };

  constructor() {
    this.now();
  }

  /** `undefined` if no other member's clock is known. */
  get time(): ClusterTime | undefined {
    return this.offset && shifted(this.offset, performance.now());
  }

  /** @param offset the cluster's time minus the monotonic clock */
  update(offset: ClusterTime | undefined): void {
    this.offset = offset;
  }

  /** This machine's time, or the earliest time of the cluster if the two differ. */
  now(): Date {
    const own = currentDate().getTime();
    const earliest = this.time?.earliest ?? own;
    const now = Math.abs(own - earliest) > CLOCK_TOLERANCE_MS ? earliest : own;
    const since = performance.now();
    const offset = now - since;
    if (Math.abs(offset - this.steady.offset) > CLOCK_TOLERANCE_MS) this.steady = { offset, since };
    return new Date(now);
  }

  /**
   * Whether a record that expires at this time may be deleted. The clock must have passed that time without a step or a
   * restart, or have been steady for a day. A clock that is briefly wrong therefore deletes nothing.
   */
  isObsolete(expiresAt: number): boolean {
    const expiredMs = this.now().getTime() - expiresAt;
    const steadyMs = performance.now() - this.steady.since;
    return expiredMs >= 0 && steadyMs >= Math.min(expiredMs, TRUSTED_AFTER_MS);
  }
}
