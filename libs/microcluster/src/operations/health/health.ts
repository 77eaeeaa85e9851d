/** Checks the daemon's health for `livez`, `readyz`, `rolloutz`, the service manager and applications. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { SingleFlight } from '../../async/single-flight.js';
import { cacheReport } from './cache-report.js';
import { decideLive, decideReplication, decideWaiting } from './decide-health.js';
import { healthReport, type HealthCheck, type HealthReport } from './health-report.js';
import { ReadinessProbe, type HealthDeps } from './readiness-probe.js';

/**
 * Runs the checks of this member's health probes.
 *
 * With `@nestjs/terminus`, use `MicroclusterHealthIndicator` from `@microcluster/nest/terminus`.
 */
export class Health {
  private readonly readiness = cacheReport(() => this.checkReadiness());
  private readonly waiting = cacheReport(() => this.checkWaiting());
  private readonly serving = cacheReport(() => this.checkServing());
  /** Each search costs the leader a handshake, so the checks of one probe share it. */
  private readonly leader = new SingleFlight(async () =>
    this.deps.runtime.opened.leader(timeLimit(this.deps.timeoutMs)),
  );
  private readonly probe: ReadinessProbe;

  constructor(private readonly deps: HealthDeps) {
    this.probe = new ReadinessProbe(deps);
  }

  /** Reports whether the daemon works. A failure means that restarting the daemon may help. */
  live(): HealthReport {
    const { runtime, eventLoop } = this.deps;
    return healthReport(
      decideLive({
        databaseProcess: runtime.isOpen ? runtime.opened.nodeStatus : undefined,
        stalls: runtime.isOpen ? runtime.opened.stalls : undefined,
        eventLoop,
      }),
    );
  }

  /**
   * Reports whether the daemon can serve requests that use the database. The result is cached for half a second. Never
   * rejects.
   */
  ready(): Promise<HealthReport> {
    return this.readiness();
  }

  /**
   * Reports whether a rolling update may replace the next member. A member passes if it is {@link ready}, and stores new
   * entries in time. A member that is waiting for the others to be upgraded passes while all members are online, and all
   * voters store new entries in time. Never rejects.
   */
  rollout(): Promise<HealthReport> {
    const isWaiting = this.deps.daemon.databaseStatus().reason === 'UPGRADE_IN_PROGRESS';
    return isWaiting ? this.waiting() : this.serving();
  }

  private async checkReadiness(): Promise<HealthReport> {
    const { timeoutMs } = this.deps;
    return healthReport(
      await this.probe.check({ timeoutMs, findLeader: (signal) => this.leader.result(signal) }),
    );
  }

  private async checkServing(): Promise<HealthReport> {
    const [{ checks }, replication] = await Promise.all([
      this.ready(),
      this.checkReplication(false),
    ]);
    return healthReport([...checks, ...replication]);
  }

  private async checkWaiting(): Promise<HealthReport> {
    const [unavailable, replication] = await Promise.all([
      this.probe.withinTimeout(this.deps.timeoutMs, async (database, signal) =>
        (await database.unavailableMembers(signal)).map(({ address }) => address),
      ),
      this.checkReplication(true),
    ]);
    return healthReport([
      ...decideWaiting({ database: this.deps.daemon.databaseStatus(), unavailable }),
      ...replication,
    ]);
  }

  /** Empty if the leader's daemon does not respond, because its failure must not fail the probes of all members. */
  private async checkReplication(isWaiting: boolean): Promise<HealthCheck[]> {
    const { daemon, replication, timeoutMs } = this.deps;
    if (replication === undefined || !(isWaiting || daemon.databaseStatus().open)) return [];
    const signal = timeLimit(timeoutMs);
    const leader = await this.leader.result(signal);
    if (leader === undefined) return [];
    const lagging = await replication.lagging(leader, signal).catch(() => []);
    return decideReplication({ self: replication.identity.address, leader, isWaiting, lagging });
  }
}
