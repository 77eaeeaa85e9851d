/** The recent hits of one client on one route. It follows the rules of Nest's own storage. Pure. */

/** The result of a hit. The times are in seconds. */
export interface HitRecord {
  readonly totalHits: number;
  readonly timeToExpire: number;
  readonly isBlocked: boolean;
  readonly timeToBlockExpire: number;
}

/** The limit that applies to a hit. The durations are in milliseconds. */
export interface HitRule {
  readonly ttlMs: number;
  readonly limit: number;
  readonly blockMs: number;
}

/** What a hit has changed, which the other members must apply too. */
export interface HitChange {
  readonly isCounted: boolean;
  readonly startsBlock: boolean;
}

/** How much later a block can end on one member than on another, because of the delay of its message. */
const BLOCK_TOLERANCE_MS = 50;

export class HitWindow {
  /** When each hit stops counting, oldest first. */
  private expiries: number[] = [];
  private blockedUntil: number | undefined;

  hit({ ttlMs, limit, blockMs }: HitRule, now: number): { record: HitRecord; change: HitChange } {
    this.expire(now);
    // Without a block duration, a client is rejected only while it is at the limit.
    const isRejected =
      this.blockedUntil !== undefined || (blockMs <= 0 && this.expiries.length >= limit);
    if (!isRejected) this.expiries.push(now + ttlMs);
    const startsBlock = !isRejected && this.expiries.length > limit;
    if (startsBlock) this.blockedUntil = now + blockMs;
    const secondsUntil = (time: number): number => Math.ceil((time - now) / 1_000);
    const timeToExpire = secondsUntil(this.expiries[0] ?? now + ttlMs);
    const isBlocked = isRejected || startsBlock;
    const timeToBlockExpire =
      this.blockedUntil === undefined ? timeToExpire : secondsUntil(this.blockedUntil);
    return {
      record: {
        totalHits: this.expiries.length + Number(isRejected && this.blockedUntil === undefined),
        timeToExpire,
        isBlocked,
        timeToBlockExpire: isBlocked ? timeToBlockExpire : 0,
      },
      change: { isCounted: !isRejected, startsBlock },
    };
  }

  /** Applies another member's hit. Its durations count from now, so no clocks are compared. */
  addRemote(ttlMs: number, blockMs: number, now: number): void {
    // The other member counted this hit, so its block has ended. This member's copy of that block ends a moment later.
    if (this.blockedUntil !== undefined && this.blockedUntil - now < BLOCK_TOLERANCE_MS)
      this.blockedUntil = now;
    this.expire(now);
    this.expiries.push(now + ttlMs);
    if (blockMs > 0) this.blockedUntil ??= now + blockMs;
  }

  private expire(now: number): void {
    if (this.blockedUntil !== undefined && this.blockedUntil <= now) {
      this.blockedUntil = undefined;
      this.expiries = [];
    }
    while ((this.expiries[0] ?? Infinity) <= now) this.expiries.shift();
  }
}
