/** Decides whether this member collects the samples of all others, or copies them from a collector. It does no I/O. */
import { isCollector } from '@microcluster/nest/timers';

/** How long a member waits before it takes over, for each member before it. */
const TAKEOVER_SLOTS_PER_POSITION = 2;
/** A collector that has not probed this member for more slots is no longer asked. */
const RECENT_SLOTS = 2;

export class Collectors {
  /** The number of the round in which each collector last probed this member. */
  private readonly probedAt = new Map<string, number>();
  private round = 0;
  private silentRounds = 0;

  /** Call this when another member probes this one. */
  recordProbe(collector: string): void {
    this.probedAt.set(collector, this.round);
    this.silentRounds = 0;
  }

  /**
   * Begins the round of a slot.
   *
   * @param position this member's index among the `members` members, ordered by name
   * @param isOpen whether this member's database is open. If not, all members may be starting, and need their CPU time.
   * @returns `undefined` if this member collects. Otherwise the collectors that it can copy from, which may be none.
   */
  beginRound(position: number, members: number, isOpen: boolean): string[] | undefined {
    this.round += 1;
    this.silentRounds = isOpen ? this.silentRounds + 1 : 0;
    for (const [name, round] of this.probedAt) {
      if (this.round - round > RECENT_SLOTS) this.probedAt.delete(name);
    }
    const silentIntervals = this.silentRounds / TAKEOVER_SLOTS_PER_POSITION;
    const collects = isCollector({ position, members, isReady: isOpen, silentIntervals });
    return collects ? undefined : [...this.probedAt.keys()].sort();
  }
}
