/** Leads from a problem to the pages and dialogs that repair it. */
import type { ConsoleAction, Problem, ProblemFix } from '@microcluster/nest/client';
import { Wrench } from 'lucide-preact';
import type { JSX, VNode } from 'preact';
import { path, request } from '../../api/client.js';
import { can, endingSession } from '../../api/session.js';
import { HAS_UPDATES } from '../../branding.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Advice } from '../../components/command.js';
import { Notice } from '../../components/notice.js';
import { microctl } from '../../format.js';
import { StartEmptyDialog } from '../../shell/rebuild-banner.js';
import { href } from '../../shell/router.js';
import { SETTINGS_SCOPE } from '../data/change-settings.js';
import { AddMemberDialog } from '../members/add-member.js';
import { RemoveMemberDialog } from '../members/remove-member.js';

interface Control {
  readonly label: string;
  /** The user needs all of them. */
  readonly scopes: readonly string[];
  /** A link, or a dialog. */
  readonly opens: string | VNode;
}

/** Returns `undefined` if the action is not available, whatever the user's scopes are. */
type ControlOf = (target: string, problem: Problem) => Control | undefined;

const control = (label: string, opens: Control['opens'], ...scopes: string[]): Control => ({
  label,
  opens,
  scopes,
});
const ofFix: ControlOf = (_, { fix }) =>
  fix === null ? undefined : control('Repair', <RepairDialog fix={fix} />, fix.scope);
const BACKUPS = href('data', 'backups');

const CONTROLS: Readonly<Record<ConsoleAction['kind'], ControlOf>> = {
  repair: ofFix,
  'rotate-cluster-certificate': ofFix,
  'install-certificate': () =>
    control('Install a certificate', href('certificates'), 'certificates'),
  'add-member': () => control('Add member', <AddMemberDialog />, 'members'),
  'remove-member': (name) =>
    control(
      `Remove ${name}`,
      <RemoveMemberDialog name={name} replacement={<AddMemberDialog name={name} />} />,
      'members',
    ),
  'set-virtual-address': () => control('Set a virtual address', href('members'), 'members'),
  'set-backup-destination': () => control('Set a destination', BACKUPS, 'backup', SETTINGS_SCOPE),
  'restore-backup': () => control('Restore a backup', BACKUPS, 'restore'),
  'start-empty': () => control('Start empty', <StartEmptyDialog />, 'restore'),
  'open-members': () => control('Show the members', href('members'), 'status'),
  'open-backups': () => control('Open the backups', BACKUPS, 'backup'),
  'open-updates': () =>
    HAS_UPDATES ? control('Open the updates', href('updates'), 'daemon:update') : undefined,
  'open-queue': (name) => control('Open the queue', href('jobs', 'queues', name), 'jobs:read'),
  'open-schedule': (name) => control('Open the job', href('jobs', 'schedules', name), 'jobs:read'),
};

function controlsOf(problem: Problem): Control[] {
  return (problem.console?.actions ?? []).flatMap(({ kind, target = '' }) =>
    Object.hasOwn(CONTROLS, kind) ? (CONTROLS[kind](target, problem) ?? []) : [],
  );
}

/** What to do. It has the doctor's commands only if this console lacks one of the actions. */
export function ProblemAdvice({ problem }: { readonly problem: Problem }): JSX.Element {
  const { advice = problem.repair, actions = [] } = problem.console ?? {};
  const controls = controlsOf(problem);
  return (
    <>
      <p>
        <Advice text={controls.length === actions.length ? advice : problem.repair} />
      </p>
      {controls.flatMap(({ label, scopes }) => {
        const missing = scopes.find((scope) => !can(scope));
        if (missing === undefined) return [];
        return (
          <p key={label} class="muted">
            “{label}” needs the scope <code>{missing}</code>.
          </p>
        );
      })}
    </>
  );
}

/** The links and buttons that the user's scopes allow. */
export function ProblemActions({ problem }: { readonly problem: Problem }): JSX.Element {
  const allowed = controlsOf(problem).filter(({ scopes }) => scopes.every(can));
  return (
    <>
      {allowed.map(({ label, opens }) =>
        typeof opens === 'string' ? (
          <a key={label} class="button small" href={opens}>
            {label}
          </a>
        ) : (
          <ActionButton key={label} small icon={Wrench} dialog={opens}>
            {label}
          </ActionButton>
        ),
      )}
    </>
  );
}

function RepairDialog({ fix }: { readonly fix: ProblemFix }): JSX.Element {
  const run = async (): Promise<string> => {
    const repair = request('POST', path`core/1.0/doctor/repairs/${fix.id}`);
    const notice = 'Repaired the problem. The repair has ended all sessions. Log in again.';
    await (fix.ends_sessions === true ? endingSession(repair, notice) : repair);
    return 'Repaired the problem.';
  };
  return (
    <ActionDialog
      title="Repair this problem"
      confirm="Repair"
      command={fix.command ?? microctl('doctor', '--fix')}
      run={run}
    >
      <p>The repair will {fix.description}.</p>
      {fix.warning !== undefined && <Notice tone="warning">{fix.warning}</Notice>}
    </ActionDialog>
  );
}
