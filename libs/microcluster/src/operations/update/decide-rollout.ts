/** Decides the next step of a rollout from the members' reports. Pure. */
import type { StoredRollout } from '../../database/tables/update-table.js';
import { UNFINISHED_PHASES, type InstallerStatus } from '../../protocol/installer.js';
import type { UpdateFailure } from '../../protocol/updates.js';
import type { SurveyedMember } from './update-survey.js';

/** The installer has shorter deadlines. This one is for a member that stays silent. */
const INSTALL_TIMEOUT_MS = 30 * 60_000;
/** How long a member that has been restarted may fail its probe. */
const RETURN_TIMEOUT_MS = 3 * 60_000;
/** How long a rollback waits for members that do not respond. */
const SILENCE_TIMEOUT_MS = 20_000;
/** With fewer voters, every restart of one costs the quorum. */
export const MIN_VOTERS = 3;

export interface Step {
  readonly change: Partial<StoredRollout>;
  /** Whether the members must keep the release from now on. */
  readonly commits?: boolean;
  /** What has ended, for the audit log. */
  readonly outcome?: { readonly action: string; readonly target: string; readonly ok: boolean };
}

export interface Wait {
  /** Why the rollout cannot continue, unless it waits only for the member that has the turn. */
  readonly paused: string | null;
  /** The step to take if the wait for `subject` lasts too long. */
  readonly deadline?: { readonly subject: string; readonly ms: number; readonly step: Step };
}

type Members = readonly SurveyedMember[];

/** @param rollout in the state `updating` or `rolling-back` */
export function decideRollout(
  rollout: StoredRollout,
  isCommitted: boolean,
  members: Members,
): Step | Wait {
  if (isCommitted) return awaitService(rollout, members);
  if (hasMigrated(rollout, members)) return { change: { state: 'updating' }, commits: true };
  return rollout.state === 'rolling-back' ? rollBack(rollout, members) : update(rollout, members);
}

/** Whether a waiting upgrade has ended its wait, after which the previous release cannot start. */
export function hasMigrated({ waiting, version }: StoredRollout, members: Members): boolean {
  return waiting && members.some(({ report }) => report?.version === version && report.is_open);
}

/** The status of the member's installer, if it belongs to this upload. */
export function statusOf({ report }: SurveyedMember, id: string): InstallerStatus | undefined {
  return report?.installer?.id === id ? report.installer : undefined;
}

/** Whether the member runs the release and has stayed up. An operator may also have installed it by hand. */
export function isUpdated(
  member: SurveyedMember,
  { id, version }: Pick<StoredRollout, 'id' | 'version'>,
): boolean {
  const phase = statusOf(member, id)?.phase;
  const isInProgress = phase !== undefined && phase !== 'installed' && UNFINISHED_PHASES.has(phase);
  return member.report?.version === version && !isInProgress && phase !== 'failed';
}

/** What the member's installer or daemon reports as failed for this upload. */
export function failureOf(member: SurveyedMember, id: string): UpdateFailure | undefined {
  const [status, problem] = [statusOf(member, id), member.report?.problem];
  const message = status?.error ?? (problem?.id === id ? problem.message : undefined);
  return message === undefined
    ? undefined
    : { member: member.name, message, log: status?.log ?? [] };
}

/**
 * Why no other member may stop now. The application's own checks do not count, because the update may be what repairs
 * them.
 */
export function obstacleOf({ name, report }: SurveyedMember): string | undefined {
  if (report === undefined) return `${name} does not respond`;
  return report.unhealthy === '' ? undefined : `${name} is not healthy (${report.unhealthy})`;
}

function update(rollout: StoredRollout, members: Members): Step | Wait {
  const { id, version, turn } = rollout;
  const remaining = members.filter((member) => !isUpdated(member, rollout));
  const fail = (member: string, message: string, log: string[] = []): Step => ({
    change: { state: 'rolling-back', turn: turn ?? member, failure: { member, message, log } },
    outcome: { action: 'update.install', target: member, ok: false },
  });
  for (const member of remaining.filter(({ report }) => report !== undefined)) {
    const failure = failureOf(member, id);
    if (failure !== undefined) return fail(member.name, failure.message, failure.log);
    const phase = statusOf(member, id)?.phase;
    if (phase !== 'checked' && !isInstalling(member, id))
      return fail(
        member.name,
        `The member runs ${member.report?.version}, and no longer has the update`,
      );
  }

  if (turn !== null) {
    if (!remaining.some(({ name }) => name === turn))
      return {
        change: { turn: null },
        outcome: { action: 'update.install', target: turn, ok: true },
      };
    const silent = members.find(({ name, report }) => name !== turn && report === undefined);
    const hold = silent !== undefined;
    if (hold !== (rollout.hold ?? false)) return { change: { hold } };
    if (hold) return { paused: obstacleOf(silent) ?? null };
    const ms = INSTALL_TIMEOUT_MS + rollout.migration_seconds * 1_000;
    const step = fail(
      turn,
      `The member has not finished within ${Math.round(ms / 60_000)} minutes`,
    );
    return { paused: null, deadline: { subject: turn, ms, step } };
  }

  const [obstacle] = members.flatMap((member) => obstacleOf(member) ?? []);
  if (obstacle !== undefined) return { paused: obstacle };
  const unready = members.find((it) => !remaining.includes(it) && it.report?.unready !== '');
  if (unready !== undefined) {
    const reason = `fails its rollout probe (${unready.report?.unready})`;
    const step = fail(unready.name, `The member ${reason}`);
    const deadline = { subject: unready.name, ms: RETURN_TIMEOUT_MS, step };
    return { paused: `${unready.name} ${reason}`, deadline };
  }

  // The first member shows whether the application works. The members that serve it then go as late as possible.
  const isProven = members.some((it) => !remaining.includes(it) && !it.report?.is_witness);
  const rank = ({ report, isLeader }: SurveyedMember): number =>
    (report?.is_witness === isProven ? 0 : 2) + Number(isLeader) * (isProven ? 4 : 1);
  const [next] = remaining.toSorted((a, b) => rank(a) - rank(b));
  if (next === undefined) return end(version, 'completed');
  const irreversible = rollout.waiting && remaining.length === 1;
  return { change: { turn: next.name, hold: false, irreversible } };
}

/** A member that does not respond is left out. It rolls back when it reads that the rollout has ended. */
function rollBack(rollout: StoredRollout, members: Members): Step | Wait {
  const { id, turn, abandoned = [] } = rollout;
  const current = members.find(({ name }) => name === turn);
  if (current !== undefined) return awaitRollback(rollout, current);
  const [next] = members
    .filter((member) => isInstalling(member, id) && !abandoned.includes(member.name))
    .toSorted((a, b) => Number(a.isLeader) - Number(b.isLeader));
  if (next === undefined) return endRollback(rollout, members);
  const voters = members.filter(({ isVoter }) => isVoter);
  const others = voters.filter((member) => member !== next);
  const obstacles = others.flatMap((member) => obstacleOf(member) ?? []);
  const keepsQuorum = others.length - obstacles.length > voters.length / 2;
  // A member that waits for an upgrade serves nothing, so its rollback is worth a pause in the quorum.
  if (keepsQuorum || voters.length < MIN_VOTERS || rollout.waiting || rollout.canceled_by !== null)
    return { change: { turn: next.name } };
  return {
    paused: `${obstacles.join(', and ')}, so restarting ${next.name} would cost the quorum. Cancel the update to roll back anyway`,
  };
}

function awaitRollback({ id, abandoned = [] }: StoredRollout, member: SurveyedMember): Step | Wait {
  const { name, report } = member;
  const [phase, isBusy] = [statusOf(member, id)?.phase, isInstalling(member, id)];
  // In the phase `checked`, the installer may be about to act on an earlier request.
  const isBack = !isBusy && phase !== 'checked' && obstacleOf(member) === undefined;
  const step = {
    change: { turn: null, ...(isBusy && { abandoned: [...abandoned, name] }) },
    outcome: { action: 'update.roll-back', target: name, ok: isBack && phase !== 'failed' },
  };
  if (isBack) return step;
  const problem = report?.problem?.id === id ? report.problem.message : undefined;
  const ms = isBusy && problem === undefined ? INSTALL_TIMEOUT_MS : RETURN_TIMEOUT_MS;
  const paused = problem === undefined ? null : `${name} cannot roll back. ${problem}`;
  return { paused, deadline: { subject: `${name} ${ms}`, ms, step } };
}

function endRollback({ id, version }: StoredRollout, members: Members): Step | Wait {
  const stuck = members.find((it) => isInstalling(it, id) || statusOf(it, id)?.phase === 'failed');
  const message = 'The installer has not finished the rollback; restart the machine';
  const step = stuck
    ? end(version, 'failed', failureOf(stuck, id) ?? { member: stuck.name, message, log: [] })
    : end(version, 'rolled-back');
  // After the end, members restart without a turn, so do not leave out one that has only missed a report.
  const silent = members.find(({ report }) => report === undefined);
  if (silent === undefined) return step;
  return {
    paused: obstacleOf(silent) ?? null,
    deadline: { subject: '', ms: SILENCE_TIMEOUT_MS, step },
  };
}

/** After the migrations of a waiting upgrade, the rollout can only report whether the members serve. */
function awaitService({ id, version, turn }: StoredRollout, members: Members): Step | Wait {
  const late = members.find(({ report }) => report?.version !== version || report.unready !== '');
  if (late === undefined) {
    return turn === null
      ? end(version, 'completed')
      : { change: { turn: null }, outcome: { action: 'update.install', target: turn, ok: true } };
  }
  const cause = failureOf(late, id);
  const reason = cause?.message ?? (late.report?.unready || 'it does not respond with the release');
  const message = `The member does not serve (${reason}). A rollback is impossible, because the migrations have run`;
  const step = end(version, 'failed', { member: late.name, message, log: cause?.log ?? [] });
  return { paused: null, deadline: { subject: late.name, ms: RETURN_TIMEOUT_MS, step } };
}

export function end(
  version: string,
  state: 'completed' | 'rolled-back' | 'failed',
  failure?: UpdateFailure,
): Step {
  const ok = state === 'completed';
  return {
    change: { state, turn: null, ...((ok || failure) && { failure: failure ?? null }) },
    commits: ok,
    outcome: { action: 'update.finish', target: version, ok },
  };
}

function isInstalling(member: SurveyedMember, id: string): boolean {
  const phase = statusOf(member, id)?.phase;
  return phase !== undefined && UNFINISHED_PHASES.has(phase);
}
