/** Removes members. The leader does the work, and any other member forwards the request (protocol.md, "Removal"). */
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { noLeader, REMOVAL_NEEDS_QUORUM } from '../../errors/no-leader.js';
import type { SkippedStep } from '../../protocol/schemas.js';
import { isZeroTime } from '../../protocol/time.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { Daemon } from '../member/daemon.js';
import type { Failpoints } from '../member/failpoints.js';
import type { Peers } from '../peers/peers.js';
import type { CoreTables } from '../records/core-tables.js';
import type { ConsistencyCheck } from '../records/consistency-check.js';
import type { MembershipQueue } from '../records/membership-queue.js';
import type { UpgradeCoordinator } from '../upgrade/upgrade-coordinator.js';
import type { UpgradeNotices } from '../upgrade/upgrade-notices.js';
import { decideRemoval, type RemovalDecision, type RemovalTarget } from './decide-removal.js';
import { checkWaitingRemoval } from './decide-waiting-removal.js';
import { callLeader, isSameMember, leaderAfter } from './next-leader.js';
import type { PendingResponses } from './pending-responses.js';
import type { RemovalCallsDeps } from './removal-calls.js';
import { removeOtherMember, type RemovalDeps } from './removal-steps.js';

/** A request to remove a member. */
export interface RemovalRequest {
  readonly name: string;
  /** Identifies a member that exists only in the Raft configuration. */
  readonly address: string | undefined;
  readonly force: boolean;
  /** Whether the member is withdrawing its own join. Default `false`. */
  readonly isWithdrawal?: boolean;
  /**
   * Aborts when the request is canceled. A queued removal is then dropped, but a removal that has started runs to
   * completion.
   */
  readonly signal: AbortSignal;
  /** Registers an action to run once the response has been sent. */
  readonly afterReply: (action: () => void) => void;
}

export interface RemovalServiceDeps extends Pick<
  RemovalCallsDeps,
  'args' | 'identity' | 'runtime' | 'peers'
> {
  readonly peers: Pick<Peers, 'callEach' | 'others' | 'notify' | 'with'>;
  readonly calls: RemovalDeps['calls'];
  readonly failpoints: Failpoints;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly logger: EventLogger;
  readonly daemon: Pick<Daemon, 'signal' | 'databaseStatus'>;
  readonly trust: Pick<TrustStore, 'list'>;
  readonly upgrades: Pick<UpgradeCoordinator, 'blockers'>;
  readonly notices: UpgradeNotices;
  readonly consistency: Pick<ConsistencyCheck, 'require'>;
  readonly responses: PendingResponses;
  /** Serializes membership changes on the leader. */
  readonly queue: MembershipQueue;
}

/** The entry point for all removals on this member. */
export class Removal {
  constructor(private readonly deps: RemovalServiceDeps) {}

  /**
   * Removes a member. Resolves when all remaining members have been notified.
   *
   * @returns the steps that were skipped or, with `force`, failed. A Go leader reports none.
   * @throws MicroclusterError by the rules of protocol.md, "Removal", or naming the failed step; the reason of the
   * request's signal if it aborts before the removal starts
   */
  async remove(request: RemovalRequest): Promise<readonly SkippedStep[]> {
    const { identity, runtime } = this.deps;
    const { opened } = runtime;
    let leader = await this.leader(request.signal);
    if (isSameMember(leader, identity.address)) {
      const outcome = await this.deps.queue.run(() => this.lead(request), request.signal);
      if (outcome !== 'stepped-down') return outcome;
      // Wait outside the queue: a successor that transfers leadership back also forwards the request back.
      leader = await leaderAfter(leader, (timeout) => opened.leader(timeout), request.signal);
    }
    return callLeader(
      leader,
      (address) => this.forward(address, request),
      () => opened.leader(request.signal),
    );
  }

  /** @returns the skipped steps, or `stepped-down` if another member is now the leader and must do the removal */
  private async lead(request: RemovalRequest): Promise<readonly SkippedStep[] | 'stepped-down'> {
    const { logger, daemon, consistency, runtime, identity } = this.deps;
    const { name, force, isWithdrawal = false } = request;
    // Check the leader again. The previous operation may have transferred leadership to a member that is now removing
    // this one.
    if (!isSameMember(await this.leader(request.signal), identity.address)) return 'stepped-down';
    const isWaiting = !daemon.databaseStatus().open;
    const decision = await this.decide(request);
    switch (decision.kind) {
      case 'reject':
        throw new MicroclusterError(
          'FAILED',
          { reason: decision.reason },
          { status: decision.status, reason: decision.errorReason },
        );
      case 'done':
        return [];
      case 'step-down':
        if (isWaiting)
          throw new MicroclusterError('DATABASE_NOT_OPEN', {
            reason: daemon.databaseStatus().text,
          });
        await runtime.opened.transferLeadership(request.signal);
        return 'stepped-down';
      case 'remove': {
        if (isWaiting) await this.requireRemovable(decision.target, request);
        if (!force && !decision.target.isRetry) {
          await consistency.require(request.signal, decision.target.address);
        }
        const target = { ...decision.target, isWithdrawal };
        const skipped = await removeOtherMember(this.deps, target, force, daemon.signal);
        const { address } = target;
        logger.log({ event: 'member-removed', member: name, address, force, skipped });
        if (isWaiting) await this.wakeWaiting(request.signal);
        return skipped;
      }
    }
  }

  /** @throws MicroclusterError unless the target is lost and blocks the upgrade, or is withdrawing its join */
  private async requireRemovable(
    target: RemovalTarget,
    { name, force, isWithdrawal, signal }: RemovalRequest,
  ): Promise<void> {
    const { coreTables, upgrades, calls } = this.deps;
    const rows = await coreTables.read(({ members }) => members.list());
    const reason = checkWaitingRemoval({
      name,
      force,
      hasRow: rows.some((row) => row.name === name),
      isWithdrawing:
        isWithdrawal === true && rows.some((row) => row.name === name && isZeroTime(row.heartbeat)),
      blockedBy: upgrades.blockers(rows),
      isReachable: await calls.reach(target, signal).then(
        () => true,
        () => false,
      ),
    });
    if (reason !== undefined) {
      throw new MicroclusterError('DATABASE_NOT_OPEN', { reason });
    }
  }

  /** The removed member may have been the last one that blocked the upgrade. */
  private async wakeWaiting(signal: AbortSignal): Promise<void> {
    const { notices, peers, args } = this.deps;
    notices.notify();
    const timeoutMs = args.timeouts.probe;
    await peers.notify('upgrade-notice', (client) =>
      client.patchDatabase({ notification: true, signal, timeoutMs }),
    );
  }

  private async decide({ name, address, signal }: RemovalRequest): Promise<RemovalDecision> {
    const { coreTables, runtime, trust, identity } = this.deps;
    const nodes = await runtime.opened.members(signal);
    const { rows, record } = await coreTables.read(async ({ members, removals }) => ({
      rows: await members.list(),
      record: await removals.byName(name),
    }));
    return decideRemoval({
      name,
      address,
      self: identity.address,
      rows,
      trusted: trust.list(),
      nodes,
      record,
    });
  }

  /** If this member is the target, the leader will reset it. The reset must wait until our response has been sent. */
  private async forward(leader: string, request: RemovalRequest): Promise<readonly SkippedStep[]> {
    const { peers, responses, identity } = this.deps;
    const { name, address, force, isWithdrawal, signal } = request;
    if (name === identity.name) request.afterReply(responses.expect());
    return peers.with(
      leader,
      (client) =>
        client.removeMember(name, {
          force,
          ...(address === undefined ? {} : { address }),
          ...(isWithdrawal === undefined ? {} : { isWithdrawal }),
          signal,
          timeoutMs: 0,
        }),
      // The leader may be the member that is removed.
      { survivesRemoval: true },
    );
  }

  private async leader(signal: AbortSignal): Promise<string> {
    const leader = await this.deps.runtime.opened.leader(signal);
    if (leader === undefined) {
      throw noLeader(REMOVAL_NEEDS_QUORUM);
    }
    return leader;
  }
}
