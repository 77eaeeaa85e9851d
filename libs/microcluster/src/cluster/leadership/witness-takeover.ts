/** Takes the only vote of a two-member cluster from a witness, which receives it when the other member stops. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { RuntimeRound } from '../../database/engine/database-runtime.js';
import { isWitnessAt } from '../../database/engine/shared-layout.js';
import { sameAddress } from '../../protocol/address.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { Daemon } from '../member/daemon.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { MemberLeadership } from './member-leadership.js';

export interface WitnessTakeoverDeps {
  readonly args: Pick<ParsedDaemonArgs, 'witness' | 'timeouts' | 'logger'>;
  readonly daemon: Pick<Daemon, 'databaseStatus' | 'isShuttingDown' | 'signal'>;
  readonly runtime: Pick<MemberRuntime, 'onRound' | 'opened'>;
  readonly leadership: Pick<MemberLeadership, 'isUnfit'>;
}

/**
 * The witness does not promote the other member itself, because only that member knows that its join is complete. A
 * joiner that rolled back after it had become the only voter would end the cluster.
 */
export class WitnessTakeover {
  private isRunning = false;

  constructor(private readonly deps: WitnessTakeoverDeps) {
    // Do not wait for the takeover, because a role change waits for the round.
    deps.runtime.onRound(async (round) => void this.check(round));
  }

  private async check({ isLeader, leader, members }: RuntimeRound): Promise<void> {
    const { args, daemon, runtime, leadership } = this.deps;
    const self = members.find(({ address }) => !sameAddress(address, leader));
    if (self === undefined || members.length !== 2 || isLeader || args.witness) return;
    if (this.isRunning || !daemon.databaseStatus().open || daemon.isShuttingDown()) return;
    this.isRunning = true;
    try {
      // An unfit machine ranks below the witness.
      if (leadership.isUnfit(runtime.opened)) return;
      const signal = anySignal(daemon.signal, timeLimit(args.timeouts.ready));
      if (isWitnessAt(await runtime.opened.layout(signal), leader)) {
        await runtime.opened.transferLeadership(signal, self.id);
      }
    } catch (error) {
      args.logger.verbose?.({ event: 'witness-still-leads', error });
    } finally {
      this.isRunning = false;
    }
  }
}
