/** The work that follows each of the engine's periodic role checks. */
import type { RuntimeRound } from '../../database/engine/database-runtime.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { Daemon } from '../member/daemon.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { HeartbeatService } from './heartbeat-service.js';

export interface HeartbeatSchedulerDeps {
  readonly identity: Pick<MemberIdentity, 'address'>;
  readonly daemon: Pick<Daemon, 'databaseStatus' | 'isShuttingDown' | 'signal'>;
  readonly runtime: Pick<MemberRuntime, 'onRound'>;
  readonly heartbeats: Pick<HeartbeatService, 'beginRound' | 'checkMissedHeartbeats'>;
  /** Records the leader and the members' roles. */
  readonly watch: { recordRound(round: RuntimeRound): void };
  /** Reports what has changed in the cluster. */
  readonly observer: { poll(): void };
  /** Removes members that never finished joining. */
  readonly reaper: { check(round: RuntimeRound, signal: AbortSignal): Promise<void> };
  readonly logger: Pick<EventLogger, 'warn'>;
}

/** The leader sends heartbeats, and followers check that they arrive. */
export class HeartbeatScheduler {
  constructor(private readonly deps: HeartbeatSchedulerDeps) {
    deps.runtime.onRound((round) => this.follow(round));
  }

  private async follow(round: RuntimeRound): Promise<void> {
    const { daemon, watch, observer, reaper } = this.deps;
    watch.recordRound(round);
    // Do nothing while the database is closed, because a leader that waits for an upgrade sends no heartbeats.
    const { open } = daemon.databaseStatus();
    if (open) await (round.isLeader ? this.lead(round) : this.listen());
    observer.poll();
    if (open && round.isLeader) void reaper.check(round, daemon.signal);
  }

  private async lead({ members }: RuntimeRound): Promise<void> {
    const { daemon, heartbeats, identity, logger } = this.deps;
    const roles = new Map(members.map(({ address, role }) => [address, role]));
    try {
      await heartbeats.beginRound({ leaderAddress: identity.address, roles }, daemon.signal);
    } catch (error) {
      if (!daemon.isShuttingDown()) logger.warn({ event: 'heartbeat-round-failed', error });
    }
  }

  private async listen(): Promise<void> {
    const { heartbeats, logger } = this.deps;
    try {
      await heartbeats.checkMissedHeartbeats();
    } catch (error) {
      logger.warn({ event: 'trust-not-refreshed', error });
    }
  }
}
