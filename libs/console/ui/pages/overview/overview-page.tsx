import type { JSX } from 'preact';
import { useOverview } from '../../api/overview.js';
import { Page } from '../../components/panel.js';
import { Loaded } from '../../components/states.js';
import { UpgradeProgress } from '../members/upgrade-progress.js';
import { Capacity } from './capacity.js';
import { Charts } from './charts.js';
import { Headline } from './headline.js';
import { NextSteps } from './next-steps.js';
import { Problems } from './problems.js';
import { SupportButton } from './support-button.js';
import './overview.css';

export function OverviewPage(): JSX.Element {
  const overview = useOverview();
  const releases = overview.data && <UpgradeProgress overview={overview.data} />;
  return (
    <Page title="Overview" actions={<SupportButton />}>
      <section class="panel" aria-label="Cluster status">
        <Loaded resource={overview}>{(data) => <Headline overview={data} />}</Loaded>
      </section>
      <Problems />
      <NextSteps />
      {overview.data?.upgrade && releases}
      <Charts />
      <Capacity />
      {!overview.data?.upgrade && releases}
    </Page>
  );
}
