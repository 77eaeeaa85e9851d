/** Removes members. The leader does the work, and any other member forwards the request (protocol.md, "Removal"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { noLeader, REMOVAL_NEEDS_QUORUM } from '../../errors/no-leader.js';
import { sameAddress } from '../../protocol/address.js';
import type { SkippedStep } from '../../protocol/schemas.js';
import { isZeroTime } from '../../protocol/time.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import { timeBefore, type CallerDeadline, type HookLimit } from '../hooks/hook-timeout.js';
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
import { callLeader, leaderAfter } from './next-leader.js';
import type { PendingResponses } from './pending-responses.js';
import type { RemovalCallsDeps } from './removal-calls.js';
import { RemovalQueue } from './removal-queue.js';
import { RemovalSteps, type RemovalDeps } from './removal-steps.js';

/** The timeout for finding the leader, and for each turn in its membership queue, in milliseconds. */
const STEP_TIMEOUT_MS = 5 * 60_000;

/** A request to remove a member. */
export interface RemovalRequest {
  readonly name: string;
  /** Identifies a member that exists only in the Raft configuration. */
  readonly address: string | undefined;
  readonly force: boolean;
  /** Whether the member is withdrawing its own join. Default `false`. */
  readonly isWithdrawal?: boolean;
  /** Whether the previous leader has run the member's `preRemove` hook for this request. Default `false`. */
  readonly isPrepared?: boolean;
  readonly deadline?: CallerDeadline;
  /**
   * Aborts when the caller leaves. That cancels a removal that is queued or in its `preRemove` hook. After that hook, the
   * removal runs to completion.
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
  readonly state: RemovalDeps['state'];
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

/** Another member is now the leader, and must continue the removal. */
interface SteppedDown {
  readonly isPrepared: boolean;
}

/** The removal has left the queue. */
interface Completing {
  readonly skipped: Promise<readonly SkippedStep[]> | readonly SkippedStep[];
}

/** The entry point for all removals on this member. */
export class Removal {
  private readonly removals = new RemovalQueue();

  constructor(private readonly deps: RemovalServiceDeps) {}

  /**
   * Removes a member. Resolves when all remaining members have been notified.
   *
   * @returns the steps that were skipped or, with `force`, failed. A Go leader reports none.
   * @throws MicroclusterError by the rules of protocol.md, "Removal", or naming the failed step; the reason of the
   * request's signal if it cancels the removal
   */
  async remove(request: RemovalRequest): Promise<readonly SkippedStep[]> {
    const { identity, runtime } = this.deps;
    const { opened } = runtime;
    let leader = await this.leader(this.stepSignal());
    let remaining = request;
    if (sameAddress(leader, identity.address)) {
      const outcome = await this.removals.run(request, (signal) =>
        this.lead({ ...request, signal }),
      );
      if ('skipped' in outcome) return outcome.skipped;
      remaining = { ...request, ...outcome };
      // Wait outside the queues: a successor that transfers leadership back also forwards the request back.
      leader = await leaderAfter(leader, (timeout) => opened.leader(timeout), this.stepSignal());
    }
    return callLeader(
      leader,
      (address) => this.forward(address, remaining),
      () => opened.leader(this.stepSignal()),
    );
  }

  /** Holds the membership queue only between the hooks. The cluster can change during `preRemove`, so it decides twice. */
  private async lead(request: RemovalRequest): Promise<Completing | SteppedDown> {
    const { args, logger, daemon, consistency, queue } = this.deps;
    const { name, force, isPrepared = false, deadline, signal: caller } = request;
    const hookLimit = (): HookLimit => this.hookLimit(request);
    const steps = new RemovalSteps(this.deps, {
      force,
      signal: daemon.signal,
      caller,
      deadline,
      hookLimit,
    });

    const planned = await queue.run(async () => {
      const target = await this.targetOf(request);
      if (typeof target === 'object' && !force && !target.isRetry && !isPrepared) {
        await consistency.require(this.stepSignal(), target.address);
      }
      return target;
    }, this.stepSignal());
    if (typeof planned === 'string') return planned === 'done' ? { skipped: [] } : { isPrepared };
    await steps.prepare(planned, isPrepared);

    const removed = await queue.run(async () => {
      const target = await this.targetOf(request);
      if (typeof target === 'object') await steps.remove(target);
      return target;
    }, this.stepSignal());
    const { skipped } = steps;
    if (typeof removed === 'string') {
      return removed === 'done' ? { skipped: [] } : { isPrepared: skipped.length === 0 };
    }
    const finished = steps.finish(removed).then(async () => {
      logger.log({
        event: 'member-removed',
        member: name,
        address: removed.address,
        force,
        skipped,
      });
      if (!daemon.databaseStatus().open) await this.wakeWaiting(this.stepSignal());
      return skipped;
    });
    // This caller may wait much longer for `postRemove` than the caller of the next removal can.
    await untilAbort(finished, timeLimit(args.timeouts.request));
    return { skipped: finished };
  }

  /**
   * `preRemove` runs for as long as the caller waits. But a forced removal must succeed even if the hook hangs, so it ends
   * in time for the remaining steps.
   */
  private hookLimit({ force, deadline, signal: caller }: RemovalRequest): HookLimit {
    const { request: timeoutMs } = this.deps.args.timeouts;
    if (!force || deadline === Infinity) return { timeoutMs, caller };
    return { timeoutMs: deadline === undefined ? timeoutMs : timeBefore(deadline, timeoutMs) };
  }

  /** Call it in the membership queue. @returns the member to remove, unless it is gone or this member no longer leads */
  private async targetOf(
    request: RemovalRequest,
  ): Promise<RemovalTarget | 'done' | 'stepped-down'> {
    const { daemon, runtime, identity } = this.deps;
    const signal = this.stepSignal();
    // Check the leader again. The previous operation may have transferred leadership to a member that is now removing
    // this one.
    if (!sameAddress(await this.leader(signal), identity.address)) return 'stepped-down';
    const isWaiting = !daemon.databaseStatus().open;
    const decision = await this.decide({ ...request, signal });
    switch (decision.kind) {
      case 'reject':
        throw new MicroclusterError(
          'FAILED',
          { reason: decision.reason },
          { status: decision.status, reason: decision.errorReason },
        );
      case 'done':
        return 'done';
      case 'step-down':
        await this.requireNoRollout(request);
        if (isWaiting)
          throw new MicroclusterError('DATABASE_NOT_OPEN', {
            reason: daemon.databaseStatus().text,
          });
        await runtime.opened.transferLeadership(signal);
        return 'stepped-down';
      case 'remove':
        await this.requireNoRollout(request);
        if (isWaiting) await this.requireRemovable(decision.target, { ...request, signal });
        return { ...decision.target, isWithdrawal: request.isWithdrawal ?? false };
    }
  }

  /** A member may always roll back its own join. */
  private async requireNoRollout({ isWithdrawal }: RemovalRequest): Promise<void> {
    if (isWithdrawal === true) return;
    await this.deps.coreTables.read(({ update }) => update.requireNoRollout('remove a member'));
  }

  /** Bounds a step that runs none of the application's code. */
  private stepSignal(): AbortSignal {
    return anySignal(this.deps.daemon.signal, timeLimit(STEP_TIMEOUT_MS));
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
    const { peers, responses, identity, daemon } = this.deps;
    const { name, address, force, isWithdrawal, isPrepared, deadline } = request;
    const signal = anySignal(daemon.signal, request.signal);
    const query = {
      ...(isPrepared === true && { prepared: '1' }),
      ...(deadline !== undefined && { timeout_ms: timeoutUntil(deadline) }),
    };
    if (name === identity.name) request.afterReply(responses.expect());
    return peers.with(
      leader,
      (client) =>
        client.removeMember(name, {
          force,
          ...(address === undefined ? {} : { address }),
          ...(isWithdrawal === undefined ? {} : { isWithdrawal }),
          query,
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

/** The value of the parameter `timeout_ms`, in which 0 means no timeout. */
function timeoutUntil(deadline: number): string {
  return deadline === Infinity
    ? '0'
    : String(Math.max(1, Math.round(deadline - performance.now())));
}
