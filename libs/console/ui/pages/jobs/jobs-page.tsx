/** The schedules, queues and locks of `@microcluster/services`. */
import type { CommandGroup } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { Page } from '../../components/panel.js';
import { Tabs } from '../../components/tabs.js';
import { href, route } from '../../shell/router.js';
import { Locks } from './locks.js';
import { Queues } from './queues.js';
import { Schedules } from './schedules.js';
import './jobs.css';

const TABS = [
  { group: 'jobs', segment: 'schedules', title: 'Schedules', Content: Schedules },
  { group: 'queue', segment: 'queues', title: 'Queues', Content: Queues },
  { group: 'locks', segment: 'locks', title: 'Locks', Content: Locks },
];

/** The services that the application uses. Its own command group may have the same name, but not their scope. */
export function serviceGroupsOf(groups: readonly CommandGroup[]): string[] {
  return groups
    .filter(({ commands }) => commands.some(({ scope }) => scope === 'jobs:read'))
    .map(({ name }) => name)
    .filter((name) => TABS.some(({ group }) => group === name));
}

export function JobsPage({ groups }: { readonly groups: readonly string[] }): JSX.Element {
  const [, segment, name] = route.value;
  const tabs = TABS.filter(({ group }) => groups.includes(group));
  const current = tabs.find((tab) => tab.segment === segment) ?? tabs[0];
  return (
    <Page title="Jobs">
      {tabs.length > 1 && (
        <Tabs
          label="Jobs"
          tabs={tabs.map((tab) => ({
            title: tab.title,
            href: href('jobs', tab.segment),
            isCurrent: tab === current,
          }))}
        />
      )}
      {current && <current.Content name={name} />}
    </Page>
  );
}
