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
  /** The duration of the block that the hit has started, 0 if it has started none, or -1 if its rule ignores blocks. */
  readonly blockMs: number;
  readonly startsPeriod: boolean;
}

/** How much later a block can end on one member than on another, because of the delay of its message. */
const BLOCK_TOLERANCE_MS = 50;

/** What named throttlers share if a custom `generateKey` gives them the same key. */
export class KeyState {
  blockedUntil: number | undefined;
  /** The end of the period that `X-RateLimit-Reset` reports. It affects no decision. */
  resetAt = -Infinity;

  /** @returns false if the current period has not ended */
  startPeriod(ttlMs: number, now: number): boolean {
    if (this.resetAt > now) return false;
    this.resetAt = now + ttlMs;
    return true;
  }
}

export class HitWindow {
  state = new KeyState();
  /** When each hit stops counting, in ascending order. */
  private expiries: number[] = [];

  hit({ ttlMs, limit, blockMs }: HitRule, now: number): { record: HitRecord; change: HitChange } {
    const { state } = this;
    const startsPeriod = state.startPeriod(ttlMs, now);
    // Without a block duration, a client is rejected only while it is at the limit.
    const usesBlocks = blockMs > 0;
    if (usesBlocks) this.endBlock(now);
    this.expire(now);
    const isRejected = usesBlocks
      ? state.blockedUntil !== undefined
      : this.expiries.length >= limit;
    if (!isRejected) this.count(now + ttlMs);
    const startsBlock = usesBlocks && !isRejected && this.expiries.length > limit;
    if (startsBlock) state.blockedUntil = now + blockMs;
    const isBlocked = isRejected || startsBlock;
    const retryAt = (usesBlocks ? state.blockedUntil : this.expiries[0]) ?? state.resetAt;
    const secondsUntil = (time: number): number => Math.ceil((time - now) / 1_000);
    const startedMs = startsBlock ? blockMs : 0;
    return {
      record: {
        totalHits: this.expiries.length + Number(isRejected && !usesBlocks),
        timeToExpire: secondsUntil(state.resetAt),
        isBlocked,
        timeToBlockExpire: isBlocked ? secondsUntil(retryAt) : 0,
      },
      change: { isCounted: !isRejected, blockMs: usesBlocks ? startedMs : -1, startsPeriod },
    };
  }

  /** Applies another member's hit. Its durations count from now, so no clocks are compared. */
  addRemote(ttlMs: number, blockMs: HitChange['blockMs'], now: number): void {
    this.state.startPeriod(ttlMs, now);
    // The other member counted this hit, so its block has ended. This member's copy of that block ends a moment later.
    if (blockMs >= 0) this.endBlock(now + BLOCK_TOLERANCE_MS);
    this.expire(now);
    this.count(now + ttlMs);
    if (blockMs > 0) this.state.blockedUntil ??= now + blockMs;
  }

  private count(expiry: number): void {
    this.expiries.splice(this.expiries.findLastIndex((other) => other <= expiry) + 1, 0, expiry);
  }

  private endBlock(now: number): void {
    if ((this.state.blockedUntil ?? Infinity) > now) return;
    this.state.blockedUntil = undefined;
    this.expiries = [];
  }

  private expire(now: number): void {
    while ((this.expiries[0] ?? Infinity) <= now) this.expiries.shift();
  }
}
