/** The changes that people and scripts have made, newest first. */
import type { AuditEntry, AuditList } from '@microcluster/nest/client';
import { ScrollText } from 'lucide-preact';
import type { JSX } from 'preact';
import { withCommandName } from '../../branding.js';
import { Badge, type Tone } from '../../components/badge.js';
import type { FilterField } from '../../components/list/filters.js';
import { List, useList, type ListColumn } from '../../components/list/list.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import { Time } from '../../components/time.js';
import { capitalize, microctl } from '../../format.js';

const PATH = 'core/1.0/audit/entries';

const TONES: Readonly<Record<AuditEntry['outcome'], Tone>> = {
  succeeded: 'good',
  failed: 'critical',
  denied: 'critical',
  unknown: 'warning',
};

const FIELDS: readonly FilterField[] = [
  ...['actor', 'action', 'target', 'member'].map((name) => ({ name, label: capitalize(name) })),
  { name: 'outcome', label: 'Outcome', choices: Object.keys(TONES) },
  { name: 'time', label: 'Time', isTime: true },
];

const COLUMNS: readonly ListColumn<AuditEntry>[] = [
  { title: 'Time', sortBy: 'time', render: ({ time }) => <Time value={time} absolute /> },
  {
    title: 'Actor',
    sortBy: 'actor',
    render: ({ actor, kind, source }) => (
      <>
        {actor} <small>{[kind, source].filter((text) => text && text !== actor).join(' · ')}</small>
      </>
    ),
  },
  {
    title: 'Action',
    sortBy: 'action',
    render: ({ action, detail }) => (
      <>
        <code>{action}</code> <small>{detail}</small>
      </>
    ),
  },
  { title: 'Target', sortBy: 'target', render: ({ target }) => target },
  { title: 'Member', sortBy: 'member', render: ({ member }) => member },
  {
    title: 'Outcome',
    sortBy: 'outcome',
    render: ({ outcome }) => <Badge tone={TONES[outcome]}>{capitalize(outcome)}</Badge>,
  },
];

export function AuditLog(): JSX.Element {
  const list = useList<AuditList>(PATH, {}, { everyMs: 5_000 });
  return (
    <Panel title="Audit log" description="Every change, on all members.">
      {list.resource.data?.complete === false && (
        <Notice tone="warning">
          The database is not available, so these are only this member's recent entries.
        </Notice>
      )}
      <List<AuditEntry, AuditList>
        label="Audit log"
        list={list}
        columns={() => COLUMNS}
        fields={FIELDS}
        rowKey={({ id }) => id}
        empty={<Empty icon={ScrollText} title="No entries" />}
        exportPath={`${PATH}/export`}
        fileName="audit-log"
      />
      <div class="panel-footer">
        <code class="muted">{withCommandName(microctl('audit'))}</code>
      </div>
    </Panel>
  );
}
