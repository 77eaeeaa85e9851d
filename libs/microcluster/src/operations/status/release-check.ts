/** Describes the releases in the details of `rolloutz`. */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Inject, Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { describeReleases } from '../doctor/describe-releases.js';
import { localReleaseState, releaseStateOf } from '../doctor/release-state.js';
import { ReportBuilder } from '../doctor/report-builder.js';
import { SingleFlight } from '../../async/single-flight.js';
import type { HealthCheck } from '../health/health-report.js';
import { ClusterStatus } from './cluster-status.js';

/** A fraction of `timeouts.probe`. A member that hangs must not make the probes of the others time out. */
const TIME_LIMIT = 0.25;

@Injectable()
export class ReleaseCheck {
  private readonly cluster = new SingleFlight(async () =>
    releaseStateOf((await this.status.current()).facts),
  );

  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    private readonly identity: MemberIdentity,
    private readonly status: ClusterStatus,
    private readonly reports: ReportBuilder,
  ) {}

  /** The check never fails, so that a rollout can go in either direction. It is omitted if the state is unknown. */
  async checks(): Promise<HealthCheck[]> {
    if (!this.daemon.databaseStatus().transactions) return [];
    const signal = timeLimit(Math.ceil(TIME_LIMIT * this.args.timeouts.probe));
    const [local, cluster] = await Promise.all([
      this.reports.upgradeReport(signal),
      this.cluster.result(signal),
    ]);
    const state = cluster ?? (local && localReleaseState(this.identity.name, local));
    if (state === undefined) return [];
    const lines = describeReleases(state).details.map(({ label, text }) => `${label}: ${text}`);
    return [{ name: 'releases', status: 'ok', reason: lines.join('. ') }];
  }
}
