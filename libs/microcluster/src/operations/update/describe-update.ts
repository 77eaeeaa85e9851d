/** Words the plan and the progress of an update, for the console and the command line. Pure. */
import type { StoredUpload, UpdateRecord } from '../../database/tables/update-table.js';
import type { DryRunReport, InstallerPhase, InstallerStatus } from '../../protocol/installer.js';
import {
  isActive,
  rolloutSchema,
  type UpdateFailure,
  type UpdatePlan,
  type UpdateStatus,
} from '../../protocol/updates.js';
import {
  decideRollout,
  failureOf,
  hasMigrated,
  MIN_VOTERS,
  obstacleOf,
  statusOf,
} from './decide-rollout.js';
import type { SurveyedMember } from './update-survey.js';

const PHASES: Readonly<Record<InstallerPhase, string>> = {
  checking: 'Checking the file',
  checked: 'Ready to install',
  refused: 'Cannot install the file',
  installing: 'Installing',
  starting: 'Starting',
  observing: 'Checking that it stays up',
  installed: 'Updated',
  'rolling-back': 'Rolling back',
  'rolled-back': 'Rolled back',
  failed: 'Failed',
  finished: 'Updated',
};

type Members = readonly SurveyedMember[];

/** @param hasAutomaticBackups the setting of the responding member */
export function describeUpdate(
  record: UpdateRecord,
  members: Members,
  hasAutomaticBackups: boolean,
): UpdateStatus {
  const { upload } = record;
  return {
    unsupported: null,
    members: members.map((member) => ({
      name: member.name,
      version: member.report?.version ?? null,
      progress: progressOf(member, record),
    })),
    plan: upload === undefined ? null : describePlan(upload, members, hasAutomaticBackups),
    rollout: describeRollout(record, members),
  };
}

export function describePhase({ phase, activity }: InstallerStatus): string {
  return activity ?? PHASES[phase];
}

export function dryRunOf({ id }: StoredUpload, members: Members): DryRunReport | undefined {
  return members.flatMap((member) => statusOf(member, id)?.dry_run ?? [])[0];
}

function describeRollout(
  { rollout, committed }: UpdateRecord,
  members: Members,
): UpdateStatus['rollout'] {
  if (rollout === undefined) return null;
  const isCommitted = committed === rollout.id;
  const isRunning = isActive(rollout) && rollout.state !== 'backing-up';
  const decision = isRunning ? decideRollout(rollout, isCommitted, members) : undefined;
  const paused = decision !== undefined && 'paused' in decision ? decision.paused : null;
  const isFinal = isCommitted || hasMigrated(rollout, members);
  return {
    // The schema removes the fields that only the members use.
    ...rolloutSchema.parse({ ...rollout, paused }),
    can_cancel: isActive(rollout) && !isFinal && rollout.canceled_by === null,
  };
}

function progressOf(member: SurveyedMember, { upload, rollout }: UpdateRecord): string | null {
  const subject = upload ?? (rollout && isActive(rollout) ? rollout : undefined);
  if (subject === undefined) return null;
  const { name, report } = member;
  if (report === undefined) return rollout?.turn === name ? 'Restarting' : 'Not responding';
  const status = statusOf(member, subject.id);
  if (status?.phase === 'checked' && upload === undefined) return 'Waiting for its turn';
  if (status !== undefined) return describePhase(status);
  if (report.version === subject.version) return 'Already installed';
  return problemOf(member, subject) === undefined ? 'Copying the file' : PHASES.refused;
}

function describePlan(upload: StoredUpload, members: Members, hasBackups: boolean): UpdatePlan {
  const { id, version, notes, tester } = upload;
  const problems = members.flatMap((member) => problemOf(member, upload) ?? []);
  const dryRun = dryRunOf(upload, members);
  const isChecking = members.some(
    (member) =>
      problemOf(member, upload) === undefined &&
      member.report?.version !== version &&
      statusOf(member, id)?.phase !== 'checked',
  );
  if (!isChecking && problems.length === 0 && dryRun === undefined) {
    const message = 'The member has changed before its dry run; upload the file again';
    problems.push({ member: tester, message, log: [] });
  }
  const state = isChecking ? 'checking' : problems.length > 0 ? 'blocked' : 'ready';
  const effects = dryRun === undefined ? null : effectsOf(dryRun, members, hasBackups);
  return { id, version, notes, state, problems, effects };
}

function problemOf(
  member: SurveyedMember,
  { id, version }: Pick<StoredUpload, 'id' | 'version'>,
): UpdateFailure | undefined {
  const { name, report, lacksRoute } = member;
  const problem = (message: string): UpdateFailure => ({ member: name, message, log: [] });
  if (lacksRoute === true)
    return problem("The member's release cannot install update files; upgrade it by hand");
  if (report === undefined) return problem('The member is offline; start it, or remove it');
  if (report.unsupported !== null)
    return problem(`The member cannot install an update file, because ${report.unsupported}`);
  const failure = report.version === version ? undefined : failureOf(member, id);
  const isChecked = report.version === version || statusOf(member, id)?.phase === 'checked';
  return (
    failure ??
    (isChecked && obstacleOf(member)
      ? problem(`The member is not healthy (${report.unhealthy})`)
      : undefined)
  );
}

function effectsOf(
  dryRun: DryRunReport,
  members: Members,
  hasBackups: boolean,
): UpdatePlan['effects'] {
  const {
    waiting_reason: reason,
    has_contracts: hasContracts,
    summary,
    warnings,
    deleted,
  } = dryRun;
  const isRedundant =
    members.filter(({ isVoter }) => isVoter).length >= MIN_VOTERS &&
    members.filter(({ report }) => report?.is_witness !== true).length > 1;
  const online = reason === null && isRedundant;
  // Omit the reason, which only the application's developer can act on.
  const outage =
    reason === null
      ? 'The cluster has too few members to serve while one restarts, so there is a short outage'
      : 'There is an outage, because this release and the installed one cannot run side by side. It lasts from the moment the last member stops until the database migration has finished';
  const contracts = hasContracts
    ? '. The database migration is then completed, and the previous release cannot start any more'
    : '';
  return {
    dry_run: summary,
    warnings,
    online,
    availability: online
      ? 'The update is online: one member restarts at a time, and the others keep serving'
      : outage,
    deleted,
    rollback:
      reason === null
        ? `The update can be rolled back until the last member has stayed up${contracts}`
        : 'The update can be rolled back until the last member starts, or if the database migration fails. Once it has succeeded, a rollback is impossible',
    backup: hasBackups
      ? 'The cluster takes a backup first, and installs nothing if that fails'
      : 'Automatic backups are off, so the cluster takes a backup first only if it has another destination',
  };
}
