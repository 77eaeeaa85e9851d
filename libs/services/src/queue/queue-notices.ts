/** Wakes workers and waiters when jobs have changed. A lost notice only delays them. */
import { ClusterBus } from '@microcluster/nest';
import { inRootContext, nextTurn } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { BackgroundLoops, type ServiceLoop } from '../common/background-loops.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { LeaseNotices } from '../leases/lease-notices.js';
import { JobTable } from './job-table.js';

/** Carries a {@link WakeNotice}, or nothing if it is for all workers. */
const TOPIC = 'services.queue-changed';
const IDLE = 'services.queue-idle';
const ENDED = 'services.jobs-ended';
/** A longer list is left out of the notice. */
const MAX_IDS = 10_000;

interface WakeNotice {
  /** The name of the jobs that are waiting. */
  readonly name: string;
  /** Whether all other members get this notice too. */
  readonly isBroadcast: boolean;
}

interface IdleNotice {
  readonly name: string;
  readonly freeSlots: number;
}

@Injectable()
export class QueueNotices {
  private isScheduled = false;
  private readonly localListeners: (() => void)[] = [];
  private readonly uncommitted: (() => void)[] = [];
  private readonly afterCommit: ServiceLoop;

  constructor(
    private readonly bus: ClusterBus,
    private readonly leases: LeaseNotices,
    private readonly table: JobTable,
    private readonly runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    this.afterCommit = loops.create(() => this.announceCommitted());
    runtime.register(({ closing }) => this.afterCommit.run(closing));
  }

  /** Says that jobs may be ready. This member's worker starts them, or wakes as many others as they need. */
  announce(): void {
    if (this.runtime.session === undefined) this.announceToAll();
    else for (const listener of this.localListeners) listener();
  }

  onAnnounced(listener: () => void): void {
    this.localListeners.push(listener);
  }

  /** Makes every worker read the backlog. Calls in one turn of the event loop share a message. */
  announceToAll(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    void inRootContext(async () => {
      await nextTurn();
      this.isScheduled = false;
      this.bus.emit(TOPIC);
    });
  }

  /** Calls `announce` when the transaction that has made a change ends. Other members would not see it earlier. */
  announceAfterCommit(announce: () => void): void {
    this.uncommitted.push(announce);
    this.afterCommit.wake();
  }

  onAnnouncedToAll(listener: () => void): void {
    this.bus.on<WakeNotice | null>(TOPIC, (notice) => notice === null && listener());
  }

  /** Wakes the workers of other members for the jobs of one name. */
  wake(name: string, members: readonly string[] | 'all'): void {
    const notice: WakeNotice = { name, isBroadcast: members === 'all' };
    if (members === 'all') this.bus.emit(TOPIC, notice, { to: 'others' });
    else for (const member of members) this.bus.emit(TOPIC, notice, { to: { member } });
  }

  onWoken(listener: (notice: WakeNotice, from: string) => void): void {
    this.bus.on<WakeNotice | null>(TOPIC, (notice, { from }) => notice && listener(notice, from));
  }

  reportIdle(member: string, notice: IdleNotice): void {
    this.bus.emit(IDLE, notice, { to: { member } });
  }

  onIdle(listener: (notice: IdleNotice, from: string) => void): void {
    this.bus.on<IdleNotice>(IDLE, (notice, { from }) => listener(notice, from));
  }

  /** @param ids jobs that may have finished or been deleted. Default: any job. */
  announceEnded(ids?: readonly string[]): void {
    this.bus.emit(ENDED, ids !== undefined && ids.length <= MAX_IDS ? { ids } : {});
  }

  onEnded(listener: (ids?: readonly string[]) => void): void {
    this.bus.on<{ ids?: string[] }>(ENDED, ({ ids }) => listener(ids));
    this.onMemberLost(() => listener());
  }

  /** Calls `listener` if a member may have crashed, or a notice may have been lost. */
  onMemberLost(listener: () => void): void {
    this.bus.on('gap', listener);
    this.leases.onEnded(({ reason }) => reason !== 'released' && listener());
  }

  private async announceCommitted(): Promise<number> {
    const announcements = this.uncommitted.splice(0);
    if (announcements.length > 0) {
      await this.table.waitForWriters();
      for (const announce of announcements) announce();
    }
    return Infinity;
  }
}
