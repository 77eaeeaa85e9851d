/** Polls the cluster's state from this member, and reports what has changed since the previous poll. */
import { performance } from 'node:perf_hooks';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { timeLimit } from '@microcluster/dqlite/time-limit';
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
 * Role checks, trust store changes and hooks call {@link poll} when something may have changed. Events come only
 * from comparing polls, so an extra call reports nothing and a missed call only delays an event. Polls never overlap,
 * so an older result cannot follow a newer one.
 */
export class ClusterObserver {
  private readonly loop = new BackgroundLoop({
    round: (signal) => this.pollOnce(signal),
    // A failed poll is not an event. The next poll catches up.
    onError: (error) => this.deps.logger.debug?.({ event: 'cluster-not-observed', error }),
  });
  private view: ClusterView | undefined;
  private lastPollAt = 0;

  constructor(private readonly deps: ObserverDeps) {}

  /**
   * Starts polling on a timer: soon after the database opens, and whenever a heartbeat interval passes without a poll.
   * The timer is needed because nothing else triggers a poll when the leader is lost.
   */
  start(): void {
    const { intervalMs } = this.deps;
    this.loop.schedule({
      intervalMs: Math.min(intervalMs, FIRST_POLL_MS),
      isDue: () => this.view === undefined || performance.now() - this.lastPollAt >= intervalMs,
    });
  }

  /** Polls now, or once more after the poll in progress. */
  poll(): void {
    this.loop.wake();
  }

  /** Resolves when no poll is running or requested. */
  settled(): Promise<void> {
    return this.loop.settled();
  }

  /** Aborts the poll in progress and stops polling. */
  close(): Promise<void> {
    return this.loop.stop();
  }

  private async pollOnce(closing: AbortSignal): Promise<void> {
    const { deps } = this;
    this.lastPollAt = performance.now();
    const state = deps.memberStatus();
    if (state === 'uninitialized') this.view = undefined;
    if (state !== 'open') return;
    const timeoutMs = Math.max(2 * deps.intervalMs, 10_000);
    const signal = anySignal(closing, timeLimit(timeoutMs));
    const { leader, members } = await deps.replication(signal);
    const rows = leader === undefined ? undefined : await deps.rows();
    // Discard the results of a database that was closing, which may be incomplete.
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
