/** Polls the cluster's state from this member, and reports what has changed since the previous poll. */
import { performance } from 'node:perf_hooks';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { clearInterval, setInterval } from '@microcluster/dqlite/internal/timers';
import type { LoggerService } from '@nestjs/common';
import { decideEvents, type ClusterView, type ObservedRow } from './decide-events.js';
import type { EventLog } from './event-log.js';

/** The maximum delay between the database opening and the first poll. */
const FIRST_POLL_MS = 1_000;

/** The Raft state according to the leader. */
export interface ReplicationView {
  /** The leader's address; `undefined` if there is no leader. */
  readonly leader: string | undefined;
  readonly members: readonly { readonly address: string; readonly role: string }[];
}

export interface ObserverDeps {
  /** The heartbeat interval. */
  readonly intervalMs: number;
  /** Name of this member. */
  readonly self: () => string;
  /** `closed` means that the database cannot be read now. `uninitialized` means that the daemon is not in a cluster. */
  readonly memberStatus: () => 'open' | 'closed' | 'uninitialized';
  readonly replication: (signal: AbortSignal) => Promise<ReplicationView>;
  readonly rows: () => Promise<readonly ObservedRow[]>;
  readonly now: () => Date;
  readonly log: EventLog;
  readonly logger: Pick<LoggerService, 'debug'>;
}

/**
 * Heartbeat rounds, trust store changes and hooks call {@link poll} when something may have changed. Events come only
 * from comparing polls, so an extra call reports nothing and a missed call only delays an event. Polls never overlap,
 * so an older result cannot follow a newer one.
 */
export class ClusterObserver {
  private view: ClusterView | undefined;
  private running: Promise<void> | undefined;
  private isPollRequested = false;
  private readonly closing = new AbortController();
  private timer: NodeJS.Timeout | undefined;
  private lastPollAt = 0;

  constructor(private readonly deps: ObserverDeps) {}

  /**
   * Starts polling on a timer: soon after the database opens, and whenever a heartbeat interval passes without a poll.
   * The timer is needed because nothing else triggers a poll when the leader is lost.
   */
  start(): void {
    const { intervalMs } = this.deps;
    this.timer ??= setInterval(
      () => {
        const isStale = performance.now() - this.lastPollAt >= intervalMs;
        if (this.view === undefined || isStale) this.poll();
      },
      Math.min(intervalMs, FIRST_POLL_MS),
    ).unref();
  }

  /** Polls now, or once more after the poll in progress. */
  poll(): void {
    if (this.closing.signal.aborted) return;
    this.isPollRequested = true;
    this.running ??= inRootContext(() => this.run()).finally(() => {
      this.running = undefined;
    });
  }

  /** Resolves when no poll is running or requested. */
  async settled(): Promise<void> {
    while (this.running !== undefined) await this.running;
  }

  /** Aborts the poll in progress and stops polling. */
  async close(): Promise<void> {
    clearInterval(this.timer);
    this.closing.abort();
    await this.running;
  }

  private async run(): Promise<void> {
    while (this.isPollRequested && !this.closing.signal.aborted) {
      this.isPollRequested = false;
      try {
        await this.pollOnce();
      } catch (error) {
        // A failed poll is not an event. The next poll catches up.
        this.deps.logger.debug?.({ event: 'cluster-not-observed', error });
      }
    }
  }

  private async pollOnce(): Promise<void> {
    const { deps } = this;
    this.lastPollAt = performance.now();
    const state = deps.memberStatus();
    if (state === 'uninitialized') this.view = undefined;
    if (state !== 'open') return;
    const timeoutMs = Math.max(2 * deps.intervalMs, 10_000);
    const signal = AbortSignal.any([this.closing.signal, timeLimit(timeoutMs)]);
    const { leader, members } = await deps.replication(signal);
    const rows = leader === undefined ? undefined : await deps.rows();
    // Results from a database that was closing may be incomplete.
    if (signal.aborted || deps.memberStatus() !== 'open') return;
    const { view, events } = decideEvents(this.view, {
      time: deps.now(),
      self: deps.self(),
      intervalMs: deps.intervalMs,
      leader,
      roles: leader === undefined ? undefined : new Map(members.map((m) => [m.address, m.role])),
      rows,
    });
    this.view = view;
    for (const event of events) deps.log.append(event);
  }
}
