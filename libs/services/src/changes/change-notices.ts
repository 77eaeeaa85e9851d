/** Wakes the readers of the log on all members after this member has written to it. A lost notice only delays them. */
import { ClusterBus, ClusterState, LocalWrites } from '@microcluster/nest';
import { performance, scaledMs } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { BackgroundLoops } from '../common/background-loops.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { pause } from '../common/signals.js';
import { ChangeLog, isAfter, type Position, type Progress } from './change-log.js';

const TOPIC = 'services.changes';
/** A notice that covers several changes is followed by a pause. It grows with their number, and if the leader is slow. */
const PAUSE_MS_PER_ENTRY = 5;
const READS_PER_PAUSE = 10;
const MAX_PAUSE_MS = 50;
/** How much longer than twice its pause the other members wait for an announcer, which may have crashed. */
const TAKEOVER_MS = 250;

interface Message extends Progress {
  readonly pauseMs: number;
  readonly reconcilers: readonly string[];
}

export interface Notice {
  /** Whether the table may have changed. */
  readonly concerns: (source: string) => boolean;
  /** Whether this member has sent it. */
  readonly isOwn: boolean;
  /** The reconcilers whose jobs the sender adds. */
  readonly reconcilers: readonly string[];
  /** How long the sender waits before its next notice. */
  readonly pauseMs: number;
}

@Injectable()
export class ChangeNotices {
  /** The reconcilers whose jobs this member adds after its own notices. */
  readonly reconcilers = new Set<string>();
  /** Some member has announced every entry up to here. */
  private announced: Position | undefined;
  private unreadWrites = 0;
  /** Whether this member announces the writes of all members, as one does under load. */
  private isAnnouncer = false;
  /** Until then, another member does. On the monotonic clock. */
  private pausedUntil = 0;

  constructor(
    private readonly bus: ClusterBus,
    private readonly cluster: ClusterState,
    private readonly log: ChangeLog,
    writes: LocalWrites,
    runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    runtime.register(async ({ closing }) => {
      const loop = loops.create(() => this.announce(closing));
      const subscriptions = [
        bus.on<Message>(TOPIC, (message, { from }) => this.follow(message, from) && loop.wake()),
        writes.onWrite(() => {
          this.unreadWrites += 1;
          loop.wake();
        }),
      ];
      await loop.run(closing);
      for (const unsubscribe of subscriptions) unsubscribe();
    });
  }

  on(listener: (notice: Notice) => void): void {
    this.bus.on<Message>(TOPIC, ({ sources, reconcilers, pauseMs }, { from }) =>
      listener({
        concerns: (source) => sources?.includes(source) ?? true,
        isOwn: from === this.cluster.name,
        reconcilers,
        pauseMs,
      }),
    );
    this.bus.on('gap', () =>
      listener({ concerns: () => true, isOwn: false, reconcilers: [], pauseMs: 0 }),
    );
  }

  /** Leaves the announcing to the member that has read furthest. @returns whether that member has stopped announcing */
  private follow({ pauseMs, ...progress }: Message, from: string): boolean {
    const { announced, isAnnouncer, cluster } = this;
    if (from === cluster.name || (announced && isAfter(announced, progress))) return false;
    if (isAnnouncer && announced && !isAfter(progress, announced) && cluster.name < from)
      return false;
    this.announced = progress;
    if (pauseMs > 0) this.isAnnouncer = false;
    else if (progress.sources?.length !== 0) return false;
    this.pausedUntil = pauseMs > 0 ? performance.now() + TAKEOVER_MS + 2 * pauseMs : 0;
    return pauseMs === 0;
  }

  private async announce(closing: AbortSignal): Promise<number> {
    const { unreadWrites: writes, announced: since, isAnnouncer: wasAnnouncer } = this;
    if (writes === 0 && !wasAnnouncer) return since ? Infinity : this.skipEarlierEntries();
    const sentAt = performance.now();
    if (sentAt < this.pausedUntil) return this.pausedUntil - sentAt;
    const progress = await this.log.progressSince(since);
    this.unreadWrites -= writes;
    // Send nothing if another member has announced these entries meanwhile.
    if (this.announced !== since && this.announced && !isAfter(progress, this.announced)) return 0;
    this.announced = progress;
    const entries = since && progress.sources ? progress.revision - since.revision : 0;
    this.isAnnouncer = entries > (wasAnnouncer ? 0 : 1);
    if (this.isAnnouncer) this.pausedUntil = 0;
    const pauseMs = this.isAnnouncer ? this.pauseMs(entries, performance.now() - sentAt) : 0;
    const message: Message = { ...progress, pauseMs, reconcilers: [...this.reconcilers] };
    // An announcer's last notice names no table, and ends the pause of the others.
    if (progress.sources?.length !== 0 || wasAnnouncer) this.bus.emit(TOPIC, message);
    // Other writes cause a pause of only 1 ms each, because a change may be next.
    if (writes > 1 || pauseMs > 0)
      await pause(Math.max(pauseMs, Math.min(writes, MAX_PAUSE_MS)), closing);
    return this.isAnnouncer ? 0 : Infinity;
  }

  /** Without a position, the member's first write to any table would wake the readers on all members. */
  private async skipEarlierEntries(): Promise<number> {
    const head = await this.log.head();
    if (this.unreadWrites === 0) this.announced ??= head;
    return 0;
  }

  private pauseMs(entries: number, readMs: number): number {
    // Every member with a watch reads the log after a notice, so a larger cluster gets fewer of them.
    const maxMs = scaledMs(MAX_PAUSE_MS, MAX_PAUSE_MS / 3, this.cluster.trustedMembers.length);
    return Math.min(entries * PAUSE_MS_PER_ENTRY + readMs * READS_PER_PAUSE, maxMs);
  }
}
