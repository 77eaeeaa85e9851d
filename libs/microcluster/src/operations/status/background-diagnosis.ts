/** Diagnoses the cluster while no client asks, so that a problem's start time does not depend on an open console. */
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { performance } from '@microcluster/dqlite/internal/timers';
import {
  Inject,
  Injectable,
  type BeforeApplicationShutdown,
  type OnModuleInit,
} from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { isMicroclusterError } from '../../errors/microcluster-error.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { EventLog } from '../events/event-log.js';
import { ClusterStatus } from './cluster-status.js';
import { CollectorElection } from './collector-election.js';
import { MemberSurvey } from './member-survey.js';
import { ProblemHistory } from './problem-history.js';

/** The delay after a cluster event, as a fraction of the interval. Events come in groups, such as those of a failover. */
const EVENT_DELAY_FRACTION = 1 / 10;
/** A slow diagnosis shows that the leader is busy, so for this many times its duration, only presence is checked. */
const REST_FACTOR = 10;

/** Does nothing without a management server. */
@Injectable()
export class BackgroundDiagnosis implements OnModuleInit, BeforeApplicationShutdown {
  private readonly loop = new BackgroundLoop({ round: () => this.run() });
  private isDueSoon = false;
  /** From `performance.now()`. */
  private restsUntil = 0;

  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly status: ClusterStatus,
    private readonly survey: MemberSurvey,
    private readonly history: ProblemHistory,
    private readonly election: CollectorElection,
    private readonly management: ManagementServer,
    private readonly daemon: Daemon,
    private readonly events: EventLog,
  ) {}

  /** Runs before the daemon starts, because a start without a quorum does not finish. */
  onModuleInit(): void {
    if (!this.management.isEnabled) return;
    this.events.onEvent(({ type }) => type !== 'feature' && this.runSoon());
    this.daemon.onTransition(({ name }) => name === 'ready' && this.runSoon());
    this.loop.schedule({ intervalMs: this.election.intervalMs });
  }

  async beforeApplicationShutdown(): Promise<void> {
    await this.loop.stop();
    await this.history.close();
  }

  private runSoon(): void {
    if (this.isDueSoon) return;
    this.isDueSoon = true;
    const { intervalMs } = this.election;
    this.loop.schedule({ intervalMs, firstDelayMs: intervalMs * EVENT_DELAY_FRACTION });
  }

  /** Only starts the diagnosis, which cannot be aborted and must not delay the shutdown. */
  private run(): void {
    this.isDueSoon = false;
    if (this.daemon.isShuttingDown() || !this.election.isCollector) return;
    this.diagnose().catch((error: unknown) => {
      if (this.daemon.isShuttingDown() || isMicroclusterError(error, 'UNAVAILABLE')) return;
      this.args.logger.warn({ event: 'diagnosis-failed', error });
    });
  }

  private async diagnose(): Promise<void> {
    const startedAt = performance.now();
    // Run only the presence check, which keeps the other members from taking over.
    if (startedAt < this.restsUntil) return void (await this.survey.checkPresence(true));
    await this.status.current('background');
    const endedAt = performance.now();
    this.restsUntil = endedAt + REST_FACTOR * (endedAt - startedAt);
  }
}
