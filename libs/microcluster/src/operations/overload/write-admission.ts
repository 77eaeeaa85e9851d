/**
 * Decides whether a member accepts another request that may write (docs/internals/overload.md). It reads no clock, and all
 * times are in milliseconds.
 *
 * A member rejects a request if the pace of its queue predicts a wait above the limit. It begins to do so only on evidence
 * of an overload, because a burst and a failover fill the queue too. Once it is rejecting, the prediction alone decides.
 */
import type { Backlog, WriteLoad } from '@microcluster/dqlite/internal';

/** While the queue grows, a writer must have waited for this share of the limit. Otherwise it must have waited in full. */
const EVIDENCE_SHARE = 1 / 5;
/** A turn that takes longer may be a failover, until the leader responds. */
const SILENCE_MS = 500;
/** The leader takes the write lock from a lost member within this time. */
const LOST_WRITER_MS = 5_000;
/** The first turns on a new leader open connections and prepare statements, so they say nothing about its pace. */
const WARM_UP_MS = 1_000;
/** After a pause, such as a failover, writers may wait longer by its duration, up to this much. */
const MAX_ALLOWANCE_MS = 10_000;
/** How fast that allowance shrinks. The backlog of a pause shrinks faster, unless the load is above 80% of the capacity. */
const ALLOWANCE_DECAY = 0.2;

export class WriteAdmission {
  private rejectedAt = -Infinity;
  private trend = { at: -Infinity, waiting: 0, isGrowing: false };
  private pause = { seenAt: -Infinity, ms: 0 };

  constructor(private readonly limitMs: number) {}

  /**
   * @param running the number of recent requests that are still running. Some may not have reached the queue yet.
   * @returns how long a new writer would wait, if the request must be rejected
   */
  excessWaitMs(load: WriteLoad, running: number, now: number): number | undefined {
    const { backlog } = load;
    const isRejecting = now - this.rejectedAt < this.limitMs;
    const stalledMs = Math.min(backlog.turnMs, backlog.oldestWaitMs);
    // A pause during an overload earns no allowance, because the queue does not grow meanwhile.
    if (!isRejecting && stalledMs > this.limitMs)
      this.pause = { seenAt: now, ms: Math.min(stalledMs, MAX_ALLOWANCE_MS) };
    this.updateTrend(backlog, now);
    if (!isRejecting && !this.hasEvidence(load, now)) return undefined;

    const queueMs = this.predictWaitMs(backlog, running);
    const allowanceMs = Math.max(0, this.pause.ms - ALLOWANCE_DECAY * (now - this.pause.seenAt));
    const isBlocked = stalledMs > this.limitMs && isBlockedByWriter(load, now);
    if (queueMs <= this.limitMs + allowanceMs && !isBlocked) return undefined;
    this.rejectedAt = now;
    return Math.max(queueMs, stalledMs);
  }

  private hasEvidence(load: WriteLoad, now: number): boolean {
    const { oldestWaitMs, turnMs } = load.backlog;
    const mayBeFailover =
      (turnMs > SILENCE_MS && !isBlockedByWriter(load, now)) ||
      now - load.leaderChangedAt < WARM_UP_MS;
    const share = this.trend.isGrowing ? EVIDENCE_SHARE : 1;
    return !mayBeFailover && oldestWaitMs >= share * this.limitMs;
  }

  private predictWaitMs(
    { waiting, oldestWaitMs, msPerCaller, turnMs }: Backlog,
    running: number,
  ): number {
    // Many running requests beside a short queue are waiting for something else.
    const isShort = oldestWaitMs < EVIDENCE_SHARE * this.limitMs;
    const ahead = isShort ? waiting : Math.max(waiting, running);
    // The new writer's own turn counts too, because it spends most of it in the leader's queue.
    return Math.max(0, msPerCaller - turnMs) + (ahead + 1) * msPerCaller;
  }

  private updateTrend({ waiting, oldestWaitMs }: Backlog, now: number): void {
    const { trend } = this;
    if (now - trend.at < (EVIDENCE_SHARE * this.limitMs) / 2) return;
    // A count from before the oldest waiter arrived belongs to an earlier queue.
    const isGrowing = now - trend.at <= oldestWaitMs && waiting > trend.waiting;
    this.trend = { at: now, waiting, isGrowing };
  }
}

/** Whether the current turn is long because of a transaction, and not because the leader or the lock's holder has failed. */
function isBlockedByWriter(load: WriteLoad, now: number): boolean {
  const { turnMs } = load.backlog;
  const beganAt = now - turnMs;
  const isLeaderWorking =
    load.leaderConfirmedAt >= beganAt + SILENCE_MS && load.leaderChangedAt < beganAt;
  return isLeaderWorking && (turnMs > LOST_WRITER_MS || load.writers().some((it) => !it.isWaiting));
}
