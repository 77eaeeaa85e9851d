/** Wakes the workers of all members when a job may have become ready. A lost notice only delays them. */
import { ClusterBus } from '@microcluster/nest';
import { inRootContext, nextTurn } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { BackgroundLoops, type BackgroundLoop } from '../common/background-loop.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { LeaseNotices } from '../leases/lease-notices.js';
import { JobTable } from './job-table.js';

const TOPIC = 'services.queue-changed';

@Injectable()
export class QueueNotices {
  private isScheduled = false;
  private hasUncommitted = false;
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

  /** Announces a change when the transaction that has made it ends. Workers would not see it earlier. */
  announceAfterCommit(): void {
    this.hasUncommitted = true;
    this.afterCommit.wake();
  }

  onChange(listener: () => void): void {
    this.bus.on(TOPIC, listener);
    this.bus.on('gap', listener);
    this.leases.onEnded(({ reason }) => reason !== 'released' && listener());
  }

  private async announceCommitted(): Promise<number> {
    if (this.hasUncommitted) {
      this.hasUncommitted = false;
      await this.table.waitForWriters();
      this.announce();
    }
    return Infinity;
  }
}
