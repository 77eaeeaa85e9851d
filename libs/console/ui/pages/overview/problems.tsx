/** The doctor's findings, each with its start time and its repair. */
import type { Problem } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { useOverview } from '../../api/overview.js';
import { withCommandName } from '../../branding.js';
import { Badge } from '../../components/badge.js';
import { Panel } from '../../components/panel.js';
import { Time } from '../../components/time.js';
import { capitalize, microctl } from '../../format.js';
import { isOffsiteBackupStep } from './next-steps.js';
import { ProblemActions, ProblemAdvice } from './problem-actions.js';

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
  const { severity, member, since } = problem;
  return (
    <li>
      <div>
        <Badge tone={severity}>{capitalize(severity)}</Badge>
      </div>
      <div>
        <strong>{withCommandName(problem.problem)}</strong>
        <ProblemAdvice problem={problem} />
        <small class="muted">
          {member === '' ? 'Cluster' : member} · Started <Time value={since} />, on{' '}
          <Time value={since} absolute />
        </small>
      </div>
      <div class="actions">
        <ProblemActions problem={problem} />
      </div>
    </li>
  );
}
