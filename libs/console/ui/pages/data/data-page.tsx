import type { JSX } from 'preact';
import { can } from '../../api/session.js';
import { Page } from '../../components/panel.js';
import { Tabs } from '../../components/tabs.js';
import { href, route } from '../../shell/router.js';
import { Backups } from './backups.js';
import { SqlEditor } from './sql-editor.js';
import { Tables } from './tables.js';
import './data.css';

const PARTS = [
  { name: 'tables', title: 'Tables', scopes: ['data:read'], Content: Tables },
  { name: 'sql', title: 'SQL', scopes: ['sql'], Content: SqlEditor },
  { name: 'backups', title: 'Backups', scopes: ['backup', 'restore'], Content: Backups },
];

export const DATA_SCOPES = PARTS.flatMap(({ scopes }) => scopes);

export function DataPage(): JSX.Element {
  const parts = PARTS.filter(({ scopes }) => scopes.some(can));
  const current = parts.find(({ name }) => name === route.value[1]) ?? parts[0];
  const tabs = parts.map(({ name, title }) => ({
    title,
    href: href('data', name),
    isCurrent: name === current?.name,
  }));
  return (
    <Page title="Data">
      {tabs.length > 1 && <Tabs label="Data" tabs={tabs} />}
      {current !== undefined && <current.Content />}
    </Page>
  );
}
