/** Wakes the workers and the waiters of all members when jobs have changed. A lost notice only delays them. */
import { ClusterBus } from '@microcluster/nest';
import { inRootContext, nextTurn } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { BackgroundLoops, type BackgroundLoop } from '../common/background-loop.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { LeaseNotices } from '../leases/lease-notices.js';
import { JobTable } from './job-table.js';

const TOPIC = 'services.queue-changed';
const ENDED = 'services.jobs-ended';
/** A longer list is left out of the notice. */
const MAX_IDS = 10_000;

@Injectable()
export class QueueNotices {
  private isScheduled = false;
  private readonly uncommitted: (() => void)[] = [];
  private readonly afterCommit: BackgroundLoop;

  constructor(
    private readonly bus: ClusterBus,
    private readonly leases: LeaseNotices,
    private readonly table: JobTable,
    runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    this.afterCommit = loops.create(() => this.announceCommitted());
    runtime.register(({ closing }) => this.afterCommit.run(closing));
  }

  /** Calls in one turn of the event loop share a message. */
  announce(): void {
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

  onChange(listener: () => void): void {
    this.bus.on(TOPIC, listener);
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
