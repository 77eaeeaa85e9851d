/** Repairs a member whose daemon is running. The application keeps using the leader meanwhile. */
import { markDamaged } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { toError } from '@microcluster/dqlite/internal/thrown';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { DatabaseRuntime } from '../../database/engine/database-runtime.js';
import { sameAddress } from '../../protocol/address.js';
import { damaged, type RepairCause } from '../../state/repair-cause.js';
import type { MoveDeps } from '../address-change/move-member.js';
import { announceAddress } from '../address-change/settle-move.js';
import type { Daemon } from '../member/daemon.js';
import { limitObjection } from './decide-repair.js';
import type { SelfRepair } from './self-repair.js';

export interface OnlineRepairDeps extends MoveDeps {
  readonly daemon: Pick<Daemon, 'signal' | 'databaseStatus' | 'requestExit'>;
  readonly repair: Pick<SelfRepair, 'run'>;
}

export class OnlineRepair {
  private running: Promise<void> | undefined;

  constructor(private readonly deps: OnlineRepairDeps) {
    deps.runtime.onDamage(({ cause, isReplaced }) => {
      if (!isReplaced) return this.begin(cause);
      deps.repairs.add(cause).catch((error: unknown) => {
        deps.logger.error({ event: 'repair-failed', error });
      });
    });
  }

  /** Replaces this member's copy in the background. Once this resolves, the repair also survives a crash. */
  async discardCopy(damage: string): Promise<void> {
    if (this.running !== undefined) return;
    await markDamaged(this.deps.state.databasePath, damage);
    this.begin(damaged(damage));
  }

  private begin(cause: RepairCause): void {
    const { daemon, runtime } = this.deps;
    // The supervisor reports the damage again at each restart that fails.
    if (!daemon.databaseStatus().transactions || !runtime.isOpen) return;
    this.running ??= inRootContext(() => this.run(runtime.opened, cause)).finally(() => {
      this.running = undefined;
    });
  }

  /** Never rejects. After a failure, the daemon exits, and its next start continues the repair. */
  private async run(database: DatabaseRuntime, cause: RepairCause): Promise<void> {
    const { daemon, repair, repairs, logger } = this.deps;
    try {
      // An intact node must not wait for the limit, because it can resume as soon as its disk has room.
      const isIntact = cause.kind === 'outdated';
      if (isIntact && limitObjection((await repairs.read()).repairs, currentDate())) return;
      // If that fails, the others elect a leader when the node stops.
      await this.stepDown(database).catch(() => undefined);
      await database.node?.replace((signal) => repair.run(cause, signal), daemon.signal);
      await announceAddress(this.deps, daemon.signal);
    } catch (error) {
      if (!daemon.databaseStatus().transactions) return;
      logger.error({ event: 'repair-failed', error });
      daemon.requestExit(toError(error));
    }
  }

  private async stepDown(database: DatabaseRuntime): Promise<void> {
    const { args, daemon, identity } = this.deps;
    const timeout = anySignal(daemon.signal, timeLimit(args.timeouts.handover));
    const leader = await database.knownLeader(timeout);
    if (sameAddress(leader ?? '', identity.address)) await database.transferLeadership(timeout);
  }
}
