/** Prints the plan and the rollout of an update. */
import type {
  Rollout,
  UpdateFailure,
  UpdatePlan,
  UpdateStatus,
} from '@microcluster/nest/internal/protocol';
import { escapeControls } from '@microcluster/nest/operator-input';
import { detailLines } from './detail-lines.js';

const ROLLOUT_STATES: Readonly<Record<Rollout['state'], string>> = {
  'backing-up': 'Taking a backup',
  updating: 'Updating the members',
  'rolling-back': 'Rolling back',
  completed: 'Completed',
  'rolled-back': 'Rolled back',
  failed: 'Failed',
};

export function planLines({ version, state, notes, effects, problems }: UpdatePlan): string {
  return [
    labeled(`Plan for ${version}`, state),
    indented('Release notes', notes.trim() === '' ? [] : notes.trimEnd().split(/\r?\n/)),
    labeled('Dry run', effects?.dry_run),
    labeled('Warning', ...(effects?.warnings ?? [])),
    labeled('Availability', effects?.availability),
    labeled('Deleted data', ...(effects?.deleted ?? [])),
    labeled('Rollback', effects?.rollback),
    labeled('Backup', effects?.backup),
    ...problems.map((problem) => failureLines('Problem', problem)),
  ].join('');
}

/** Returns one line for each fact, so that a caller can print only those that change. */
export function rolloutLines({ version, state, backup, paused, canceled_by }: Rollout): string[] {
  return [
    labeled('Backup', backup),
    labeled('Canceled by', canceled_by),
    labeled(`Update to ${version}`, ROLLOUT_STATES[state]),
    labeled('Paused', paused),
  ];
}

export function memberLines({ members }: UpdateStatus): string[] {
  return members.map(({ name, progress }) => labeled(name, progress));
}

export function failureLines(label: string, { member, message, log }: UpdateFailure): string {
  const line = labeled(member === null ? label : `${label} on ${member}`, message);
  return line + indented('Last log lines', log);
}

function labeled(label: string, ...texts: (string | null | undefined)[]): string {
  return detailLines(texts.flatMap((text) => (text ? { label, text } : [])));
}

/** The indentation keeps quoted text from passing for a line of the plan. */
function indented(label: string, lines: readonly string[]): string {
  const text = lines.map((line) => `  ${escapeControls(line, '\t')}\n`).join('');
  return text === '' ? '' : `${label}:\n${text}`;
}
