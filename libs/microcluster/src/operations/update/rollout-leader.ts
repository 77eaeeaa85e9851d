/** Advances a rollout while this member is the leader. */
import { isDeepStrictEqual } from 'node:util';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { currentDate, performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { CoreTables, Tables } from '../../cluster/records/core-tables.js';
import { usingReserve } from '../../database/engine/guarded-engine.js';
import type { StoredRollout } from '../../database/tables/update-table.js';
import type { EventLogger } from '../../errors/log-events.js';
import { isInvalidValueError } from '../../errors/invalid-value-error.js';
import type { AuditLog } from '../../http/authorization/audit-log.js';
import { sameAddress } from '../../protocol/address.js';
import { isActive } from '../../protocol/updates.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { BackupCatalog } from '../backup/backup-catalog.js';
import type { ScheduledBackups } from '../backup/scheduled-backups.js';
import { decideRollout, end, type Step } from './decide-rollout.js';
import type { UpdateFollower } from './update-follower.js';
import type { UpdateSurvey } from './update-survey.js';

const LEADER_TIMEOUT_MS = 5_000;

export interface RolloutLeaderDeps {
  readonly identity: Pick<MemberIdentity, 'name' | 'address'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
  readonly coreTables: Pick<CoreTables, 'write'>;
  readonly follower: Pick<UpdateFollower, 'onRollout' | 'lastKnown' | 'wake'>;
  readonly survey: Pick<UpdateSurvey, 'members'>;
  readonly backups: Pick<ScheduledBackups, 'takeBefore' | 'takeNow'>;
  readonly catalog: Pick<BackupCatalog, 'describe'>;
  readonly audit: AuditLog;
  readonly logger: EventLogger;
}

export class RolloutLeader {
  /** Since when this leader has been waiting for the same thing. A new leader starts again, so no clock matters. */
  private waiting: { readonly key: string; readonly since: number } | undefined;

  constructor(private readonly deps: RolloutLeaderDeps) {
    deps.follower.onRollout = (rollout, signal) => this.advance(rollout, signal);
  }

  private async advance(rollout: StoredRollout, signal: AbortSignal): Promise<void> {
    const { identity, runtime } = this.deps;
    const leader = await runtime.opened.leader(anySignal(signal, timeLimit(LEADER_TIMEOUT_MS)));
    if (leader === undefined || !sameAddress(leader, identity.address)) {
      this.waiting = undefined;
      return;
    }
    const step = await (rollout.state === 'backing-up'
      ? this.backUp(rollout, signal)
      : this.nextStep(rollout, signal));
    if (step !== undefined) await this.take(rollout, step, signal);
  }

  private async nextStep(rollout: StoredRollout, signal: AbortSignal): Promise<Step | undefined> {
    const { follower, survey } = this.deps;
    const members = await survey.members(signal);
    // This member has lost the leadership, or has not learned the roles.
    if (!members.some(({ isVoter }) => isVoter)) return undefined;
    const decision = decideRollout(rollout, follower.lastKnown?.committed === rollout.id, members);
    if ('change' in decision) return decision;
    const { deadline } = decision;
    const key = JSON.stringify([rollout.id, rollout.state, rollout.turn, deadline?.subject]);
    if (this.waiting?.key !== key) this.waiting = { key, since: performance.now() };
    return deadline && performance.now() - this.waiting.since > deadline.ms
      ? deadline.step
      : undefined;
  }

  /** Continues without a backup only if the operator has turned all destinations off. */
  private async backUp({ version }: StoredRollout, signal: AbortSignal): Promise<Step> {
    const { backups, catalog } = this.deps;
    let { backup, failure } = await backups.takeBefore('update', signal);
    if (backup === undefined) {
      const other = await backups.takeNow(signal).catch((error: unknown) => {
        if (!isInvalidValueError(error)) throw error;
      });
      [backup] = other?.backups ?? [];
      failure ??= other?.failures[0];
    }
    if (backup === undefined && failure !== undefined)
      return end(version, 'rolled-back', {
        member: this.deps.identity.name,
        message: failure,
        log: [],
      });
    const location =
      backup && catalog.describe(backup.destination.kind, backup.storage, backup.file)?.location;
    if (location === undefined) return { change: { state: 'updating' } };
    return {
      change: { state: 'updating', backup: location },
      outcome: { action: 'update.backup', target: location, ok: true },
    };
  }

  /** Takes the step only if the rollout is unchanged, because an administrator or a new leader may have been faster. */
  private async take(seen: StoredRollout, step: Step, signal: AbortSignal): Promise<void> {
    const { coreTables, follower, identity, audit, logger } = this.deps;
    const rollout = { ...seen, ...step.change };
    if (!isActive(rollout)) rollout.ended_at = currentDate().toISOString();
    const write = async ({ update }: Tables): Promise<boolean> => {
      const record = await update.read();
      if (![seen, rollout].some((it) => isDeepStrictEqual(record.rollout, it))) return false;
      await update.write({ ...record, rollout, ...(step.commits && { committed: rollout.id }) });
      return true;
    };
    // The update's own files may have filled the disk, and only its end deletes them.
    if (!(await usingReserve(() => coreTables.write(write, { idempotent: true, signal })))) return;
    this.waiting = undefined;
    follower.wake();
    const { version, state, turn } = rollout;
    logger.log({ event: 'update-step', version, state, turn });
    const { failure } = step.change;
    if (failure)
      logger.warn({
        event: 'update-failed',
        version,
        member: failure.member,
        reason: failure.message,
      });
    if (step.outcome === undefined) return;
    const { action, target, ok } = step.outcome;
    await audit.record({
      actor: { name: identity.name, kind: 'member', scopes: [] },
      action,
      target,
      outcome: ok ? 'succeeded' : 'failed',
      detail: `version ${version}, state ${state}`,
      source: identity.address,
    });
  }
}
