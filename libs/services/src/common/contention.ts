/** Spreads the members' attempts at work that only one of them can get, such as a job or a planned run. */
import type { ClusterState } from '@microcluster/nest';
import { excessContenders } from '@microcluster/nest/timers';

/** Far more than a write takes, even at a busy leader. */
const DEFERRED_ATTEMPT_MS = 1_000;

type Cluster = Pick<ClusterState, 'trustedMembers'>;

/**
 * A random delay in milliseconds. Each further member adds `attemptMs` to its range. The shortest of all members' delays
 * therefore does not grow with the cluster, and few members begin an attempt before the first has succeeded.
 */
export function contentionDelayMs({ trustedMembers }: Cluster, attemptMs: number): number {
  return Math.random() * excessContenders(trustedMembers.length) * attemptMs;
}

/**
 * Defers a write that all members find due at the same time. Most would wait for the write lock only to learn that
 * another member was faster. At a busy leader, leases expire behind that queue, which makes further writes due.
 */
export class JitteredDelay {
  private current:
    | { readonly work: number; readonly delayMs: number; readonly until: number }
    | undefined;

  constructor(private readonly cluster: Cluster) {}

  /**
   * @param work identifies the write. Other work gets a new delay, and so does a further attempt at the same work.
   * @param now when the member has read that the work is not done, on the monotonic clock
   * @param dueInMs how long after `now` the work is due
   * @returns 0 if the member may attempt the work. Otherwise when to read again, in milliseconds after `now`.
   */
  remainingMs(work: number, now: number, dueInMs = 0): number {
    const known = this.current?.work === work ? this.current : undefined;
    const delayMs = known?.delayMs ?? contentionDelayMs(this.cluster, DEFERRED_ATTEMPT_MS);
    // Keep the earlier deadline. The work is due sooner than before if the wall clock has stepped forward.
    const until = Math.min(known?.until ?? Infinity, now + dueInMs + delayMs);
    this.current = until > now ? { work, delayMs, until } : undefined;
    return Math.max(dueInMs, until - now);
  }
}
