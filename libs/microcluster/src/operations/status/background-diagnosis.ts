/** Diagnoses the cluster while no client asks, so that a problem's start time does not depend on an open console. */
import { RoundLoop } from '@microcluster/dqlite/internal';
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
import { StatusMemory } from './status-memory.js';

const INTERVAL_MS = 10_000;
/** The delay after a cluster event. Events come in groups, such as those of a failover. */
const EVENT_DELAY_MS = 1_000;

/** Does nothing without a management server. */
@Injectable()
export class BackgroundDiagnosis implements OnModuleInit, BeforeApplicationShutdown {
  private readonly loop = new RoundLoop({ round: () => this.run() });
  private isDueSoon = false;

  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly status: ClusterStatus,
    private readonly memory: StatusMemory,
    private readonly management: ManagementServer,
    private readonly daemon: Daemon,
    private readonly events: EventLog,
  ) {}

  /** Runs before the daemon starts, because a start without a quorum does not finish. */
  onModuleInit(): void {
    if (!this.management.isEnabled) return;
    this.events.onEvent(({ type }) => type !== 'feature' && this.runSoon());
    this.daemon.onTransition(({ name }) => name === 'ready' && this.runSoon());
    this.loop.schedule({ intervalMs: INTERVAL_MS });
  }

  async beforeApplicationShutdown(): Promise<void> {
    await this.loop.stop();
    await this.memory.saved();
  }

  private runSoon(): void {
    if (this.isDueSoon) return;
    this.isDueSoon = true;
    this.loop.schedule({ intervalMs: INTERVAL_MS, firstDelayMs: EVENT_DELAY_MS });
  }

  /** Only starts the diagnosis, which cannot be aborted and must not delay the shutdown. */
  private run(): void {
    this.isDueSoon = false;
    if (this.daemon.isShuttingDown()) return;
    this.status.current('background').catch((error: unknown) => {
      if (isMicroclusterError(error, 'UNAVAILABLE')) return;
      this.args.logger.warn({ event: 'diagnosis-failed', error });
    });
  }
}
