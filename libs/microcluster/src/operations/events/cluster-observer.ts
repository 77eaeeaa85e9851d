/** Looks at the cluster from this member and reports what has changed since the last look. */
import { performance } from 'node:perf_hooks';
import { inRootContext } from '@microcluster/dqlite/root-context';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { clearInterval, setInterval } from '@microcluster/dqlite/timers';
import type { LoggerService } from '@nestjs/common';
import { decideEvents, type ClusterView, type ObservedRow } from './decide-events.js';
import type { EventLog } from './event-log.js';

/** How soon the first look follows the opening of the database, milliseconds. */
const FIRST_POLL_MS = 1_000;

/** What the leader says about the replication. */
export interface ReplicationView {
  /** Address of the leader; `undefined` when there is none. */
  readonly leader: string | undefined;
  readonly members: readonly { readonly address: string; readonly role: string }[];
}

/** What an observer looks at. */
export interface ObserverDeps {
  /** Time between two rounds of heartbeats, milliseconds. */
  readonly intervalMs: number;
  /** Name of this member. */
  readonly self: () => string;
  /** `closed`: no database that could be read; `forgotten`: this daemon belongs to no cluster. */
  readonly memberStatus: () => 'open' | 'closed' | 'uninitialized';
  readonly replication: (signal: AbortSignal) => Promise<ReplicationView>;
  readonly rows: () => Promise<readonly ObservedRow[]>;
  readonly now: () => Date;
  readonly log: EventLog;
  readonly logger: Pick<LoggerService, 'debug'>;
}

/**
 * Whoever notices that something may have changed (a round of heartbeats, a change of the trust store, a hook)
 * calls {@link poll}; what is reported comes from the look alone, so that a notice too many reports nothing
 * and one too few reports later. Looks run one after the other: an older one never follows a newer one.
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
   * Begins to look by itself: soon after the database has opened, and whenever nobody has noticed anything for
   * an interval, since the loss of the leader is noticed by nobody.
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

  /** Looks soon: now, or once more after the look that is running. */
  poll(): void {
    if (this.closing.signal.aborted) return;
    this.isPollRequested = true;
    this.running ??= inRootContext(() => this.run()).finally(() => {
      this.running = undefined;
    });
  }

  /** Resolves when no look is running or wanted. */
  async settled(): Promise<void> {
    while (this.running !== undefined) await this.running;
  }

  /** Ends a running look and begins no more. */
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
        // Not seeing anything is no event; the next look tries again.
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
    // What a closing database answered may be half of the truth.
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
