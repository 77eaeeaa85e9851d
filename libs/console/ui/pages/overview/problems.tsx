/** The doctor's findings, each with its start time and its repair. */
import type { Problem, ProblemFix } from '@microcluster/nest/client';
import { Wrench } from 'lucide-preact';
import type { JSX } from 'preact';
import { path, request } from '../../api/client.js';
import { useOverview } from '../../api/overview.js';
import { withCommandName } from '../../branding.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Badge } from '../../components/badge.js';
import { Advice } from '../../components/command.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Time } from '../../components/time.js';
import { capitalize, microctl } from '../../format.js';
import { isOffsiteBackupStep } from './next-steps.js';

/** The panel exists only while there are problems, so that it draws attention. */
export function Problems(): JSX.Element | null {
  const { data, error } = useOverview();
  const problems = data?.problems.filter((problem) => !isOffsiteBackupStep(problem)) ?? [];
  if (problems.length === 0) return null;
  return (
    <Panel
      title="Problems"
      actions={<code class="muted">{withCommandName(microctl('doctor'))}</code>}
    >
      <ul class={error === undefined ? 'problems' : 'problems stale'}>
        {problems.map((problem) => (
          <Row key={problem.id} problem={problem} />
        ))}
      </ul>
    </Panel>
  );
}

function Row({ problem }: { readonly problem: Problem }): JSX.Element {
  const { severity, member, since, fix } = problem;
  return (
    <li>
      <div>
        <Badge tone={severity}>{capitalize(severity)}</Badge>
      </div>
      <div>
        <strong>{withCommandName(problem.problem)}</strong>
        <p>
          <Advice text={problem.repair} />
        </p>
        <small class="muted">
          {member === '' ? 'Cluster' : member} · Started <Time value={since} />, on{' '}
          <Time value={since} absolute />
        </small>
      </div>
      {fix !== null && <RepairButton fix={fix} />}
    </li>
  );
}

export function RepairButton({ fix }: { readonly fix: ProblemFix }): JSX.Element {
  return (
    <ActionButton small icon={Wrench} scope={fix.scope} dialog={<RepairDialog fix={fix} />}>
      Repair
    </ActionButton>
  );
}

function RepairDialog({ fix }: { readonly fix: ProblemFix }): JSX.Element {
  return (
    <ActionDialog
      title="Repair this problem"
      confirm="Repair"
      command={fix.command ?? microctl('doctor', '--fix')}
      run={async () => {
        await request('POST', path`core/1.0/doctor/repairs/${fix.id}`);
        return 'Repaired the problem.';
      }}
    >
      <p>The repair will {fix.description}.</p>
      {fix.warning !== undefined && <Notice tone="warning">{fix.warning}</Notice>}
    </ActionDialog>
  );
}
