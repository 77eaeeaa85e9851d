/** Replaces this member's damaged database node with an empty one, to which the leader then sends the data. */
import { currentDate, sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { RepairCause } from '../../state/repair-cause.js';
import { isLost } from '../../state/trust/lost-member.js';
import { collectFindings } from '../address-change/move-checks.js';
import { MemberMove, type MoveDeps } from '../address-change/move-member.js';
import type { Objection } from '../address-change/objections.js';
import { chooseLeader, limitObjection } from './decide-repair.js';

/** The mean pause between two attempts, in milliseconds. */
const RETRY_MS = 1_000;

export interface PendingRepair extends RepairCause {
  /** Why the repair waits, if it does. */
  readonly obstacle?: string;
}

export class SelfRepair {
  private current: PendingRepair | undefined;

  constructor(private readonly deps: MoveDeps) {}

  get pending(): PendingRepair | undefined {
    return this.current;
  }

  /**
   * Retries until the directory belongs to a new node. The damaged node must be stopped, and the listener open.
   *
   * @throws MicroclusterError `DATABASE_DAMAGED` if there is no other member, or `MEMBER_REMOVED`
   */
  async run(cause: RepairCause, signal: AbortSignal): Promise<void> {
    const { damage } = cause;
    const { args, peers, logger } = this.deps;
    if (peers.others().every(isLost)) throw new MicroclusterError('DATABASE_DAMAGED', { damage });
    logger.error({ event: 'database-damaged', damage });
    this.current = cause;
    // After this timeout, a service manager would kill a daemon that still counts as starting.
    const startTimeout = timeLimit(args.timeouts.ready);
    let isOverdue = false;
    try {
      for (;;) {
        const obstacle = (await this.attempt(cause, signal))?.reason;
        if (obstacle === undefined) return;
        signal.throwIfAborted();
        if (obstacle !== this.current.obstacle || isOverdue !== startTimeout.aborted) {
          isOverdue = startTimeout.aborted;
          this.current = { ...cause, obstacle };
          logger.warn({ event: 'repair-delayed', reason: obstacle });
          this.delayStart(
            `this member cannot repair its damaged database yet: ${obstacle}`,
            isOverdue,
          );
        }
        await sleep(RETRY_MS * (0.5 + Math.random()), { signal });
      }
    } finally {
      if (this.current.obstacle !== undefined) this.delayStart(undefined);
      this.current = undefined;
    }
  }

  private async attempt(cause: RepairCause, signal: AbortSignal): Promise<Objection | undefined> {
    const { deps } = this;
    const { name, address } = deps.identity;
    const check = { name, from: address, to: address };
    const choice =
      limitObjection((await deps.repairs.read()).repairs, currentDate()) ??
      chooseLeader(await collectFindings(deps, deps.peers.others(), check, signal));
    if (choice.kind !== 'leader') return choice;
    return new MemberMove(deps).replaceDamagedNode(choice.address, cause, signal);
  }

  private delayStart(obstacle: string | undefined, isOverdue = false): void {
    const { lifecycle } = this.deps;
    if (lifecycle.name === 'starting')
      lifecycle.transition({ type: 'delay', obstacle, ...(isOverdue && { isOverdue }) });
  }
}
