/** Removes the leases that their holders have stopped renewing. Every member does this, and none needs to be leader. */
import { ClusterBus, ClusterState } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { BackgroundLoops, POLL_INTERVAL_MS } from '../common/background-loops.js';
import { JitteredDelay } from '../common/contention.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { decideExpiry, type Observations } from './decide-expiry.js';
import { LeaseNotices } from './lease-notices.js';
import { LeaseTable } from './lease-table.js';

const OBSERVE = 'services.observe-leases';

@Injectable()
export class LeaseExpiry {
  /** A failed read leaves these unchanged, so an election does not prolong a lease. */
  private observations: Observations = new Map();
  private readonly expiries: { inc(): void };
  private readonly delay: JitteredDelay;

  constructor(
    private readonly table: LeaseTable,
    private readonly notices: LeaseNotices,
    private readonly bus: ClusterBus,
    runtime: ServiceRuntime,
    loops: BackgroundLoops,
    metrics: ServiceMetrics,
    cluster: ClusterState,
  ) {
    this.delay = new JitteredDelay(cluster);
    this.expiries = metrics.counter({
      name: 'microcluster_leases_expired_total',
      help: 'Leases that this member has removed because their holder stopped renewing them.',
    });
    const loop = loops.create(() => this.check());
    runtime.register(({ stopping }) => loop.run(stopping));
    bus.on(OBSERVE, () => loop.wake());
    // Check the leases after a gap, because a member may have crashed.
    bus.on('gap', () => loop.wake());
  }

  /** Asks all members to read the table now, because the TTL of a lease counts from the time that they first see it. */
  observeEverywhere(): void {
    this.bus.emit(OBSERVE);
  }

  /** Reads the table, and removes what has expired. @returns the milliseconds until the next check is useful */
  async check(): Promise<number> {
    const rows = await this.table.all();
    const now = performance.now();
    const { observations, expired, nextReadMs } = decideExpiry(this.observations, rows, now);
    this.observations = observations;
    const deferredMs = expired[0] ? this.delay.remainingMs(expired[0].token, now) : 0;
    if (deferredMs > 0) return Math.min(deferredMs, nextReadMs, POLL_INTERVAL_MS);
    await Promise.all(
      expired.map(async (row) => {
        if (!(await this.table.removeUnrenewed(row))) return;
        this.expiries.inc();
        this.notices.announce({ key: row.key, token: row.token, reason: 'expired' });
      }),
    );
    return Math.min(nextReadMs, POLL_INTERVAL_MS);
  }
}
