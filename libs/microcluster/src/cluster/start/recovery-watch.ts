/** Stops a running member when it learns that a recovery has declared it lost. */
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { alignedMs, performance } from '@microcluster/dqlite/internal/timers';
import { toError } from '@microcluster/dqlite/internal/thrown';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { isLost } from '../../state/trust/lost-member.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { DaemonState } from '../member/daemon-state.js';
import type { Daemon } from '../member/daemon.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import { PeerRoundRobin } from '../peers/peer-round-robin.js';
import type { Peers } from '../peers/peers.js';
import type { CoreTables } from '../records/core-tables.js';
import { updateFence, type ArchiveFenceDeps } from './archive-fence.js';
import type { RecoveryEvidence } from './recovery-evidence.js';

/** The pause between two checks while a member is silent or fenced, in milliseconds. */
const PAUSE_MS = 1_000;

export interface RecoveryWatchDeps extends ArchiveFenceDeps {
  readonly args: Pick<ParsedDaemonArgs, 'heartbeatIntervalMs' | 'timeouts' | 'logger'>;
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly peers: Pick<Peers, 'others' | 'callEach'>;
  readonly runtime: ArchiveFenceDeps['runtime'] & Pick<MemberRuntime, 'isOpen' | 'onOpen'>;
  readonly daemon: Pick<Daemon, 'signal' | 'databaseStatus' | 'stopServing' | 'requestExit'>;
  readonly lifecycle: Pick<DaemonState, 'onTransition'>;
  readonly coreTables: Pick<CoreTables, 'lastSeenMembers'>;
  readonly evidence: RecoveryEvidence;
}

/** Asks only members that miss heartbeats, because a recovered member rejects those of the old side. */
export class RecoveryWatch {
  private readonly turns = new PeerRoundRobin();

  constructor(private readonly deps: RecoveryWatchDeps) {
    const loop = new BackgroundLoop({
      round: (signal) => this.check(signal),
      retryDelayMs: PAUSE_MS,
      onError: () => undefined,
      ref: false,
    });
    deps.runtime.onOpen(() => loop.wakeAfter(PAUSE_MS));
    deps.lifecycle.onTransition(() => loop.wakeAfter(PAUSE_MS));
    void loop.run(deps.daemon.signal, PAUSE_MS);
  }

  /** @returns the milliseconds until the next check, unless there is nothing to watch */
  private async check(signal: AbortSignal): Promise<number | undefined> {
    const { args, daemon, evidence, peers, runtime } = this.deps;
    const { isDeclaredLost } = daemon.databaseStatus();
    if (!runtime.isOpen && !isDeclaredLost) return undefined;
    const silent = isDeclaredLost ? [] : this.silentMembers();
    await Promise.all([
      evidence.check(this.turns.next(undefined, silent), signal),
      updateFence(this.deps, signal),
    ]);
    // A restart stops by itself, and a join first runs to its end.
    if (evidence.hasStopped && daemon.databaseStatus().open) {
      await daemon.stopServing().catch((error: unknown) => daemon.requestExit(toError(error)));
    } else if (!evidence.hasStopped && daemon.databaseStatus().isDeclaredLost) {
      const reason =
        'The recovery that had stopped this member was rolled back. The daemon must restart; start it if no service manager does';
      const error = new MicroclusterError('FAILED', { reason });
      args.logger.error({ event: 'recovery-rolled-back', error });
      daemon.requestExit(error);
    }
    return silent.length + runtime.fenced.length === 0
      ? alignedMs(args.heartbeatIntervalMs)
      : scaledMs(PAUSE_MS, 100, peers.others().length);
  }

  /** The times of one round differ only under a Go leader. Without a leader, all members count as silent. */
  private silentMembers(): TrustedMember[] {
    const { args, coreTables, daemon, identity, peers } = this.deps;
    const others = peers.others().filter((member) => !isLost(member));
    const seen = daemon.databaseStatus().transactions ? coreTables.lastSeenMembers() : undefined;
    if (!seen || performance.now() - seen.at > 2 * args.heartbeatIntervalMs) return others;
    const times = new Map(seen.rows.map(({ name, heartbeat }) => [name, heartbeat.getTime()]));
    const lastRound = (times.get(identity.name) ?? Infinity) - args.heartbeatIntervalMs / 2;
    return others.filter(({ name }) => (times.get(name) ?? 0) < lastRound);
  }
}
