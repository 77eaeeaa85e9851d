/** Shows a problem of the cluster on the application's pages, whose users may never open the Overview. */
import type { JSX } from 'preact';
import { isDatabaseDown } from '../api/client.js';
import { useOverview } from '../api/overview.js';
import { isDisconnected } from '../api/session.js';
import { withCommandName } from '../branding.js';
import { Notice } from '../components/notice.js';
import { ProblemActions } from '../pages/overview/problem-actions.js';
import { summarize } from '../pages/overview/summary.js';
import { href } from './router.js';

export function ProblemBanner(): JSX.Element | null {
  const overview = useOverview().data;
  // The connection banner reports these two states.
  if (overview === undefined || isDisconnected.value || isDatabaseDown.value) return null;
  if (overview.awaits_restore === true) return null;
  const { tone, state, outlook } = summarize(overview);
  if (tone !== 'warning' && tone !== 'critical') return null;
  const worst = overview.problems.find(({ severity }) => severity === tone);
  return (
    <section aria-label="Cluster problems">
      <Notice tone={tone}>
        <p>
          <strong>The cluster has a problem.</strong>{' '}
          {worst === undefined ? `${state} ${outlook}` : `${withCommandName(worst.problem)}.`}
        </p>
        <div class="actions">
          <a class="button small" href={href('overview')}>
            Show the problems
          </a>
          {worst && <ProblemActions problem={worst} />}
        </div>
      </Notice>
    </section>
  );
}
