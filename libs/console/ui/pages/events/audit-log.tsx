/** The changes that people and scripts have made, newest first. */
import type { AuditEntry, AuditPage } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import { ScrollText } from 'lucide-preact';
import type { JSX } from 'preact';
import { useResource } from '../../api/resource.js';
import { withCommandName } from '../../branding.js';
import { Badge, type Tone } from '../../components/badge.js';
import { Button } from '../../components/button.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { Table, type Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { capitalize, microctl } from '../../format.js';

const PAGE_SIZE = 50;

const TONES: Readonly<Record<AuditEntry['outcome'], Tone>> = {
  succeeded: 'good',
  failed: 'critical',
  denied: 'critical',
  unknown: 'warning',
};

const COLUMNS: readonly Column<AuditEntry>[] = [
  { title: 'Time', render: ({ time }) => <Time value={time} absolute /> },
  {
    title: 'Actor',
    render: ({ actor, kind, source }) => (
      <>
        {actor} <small>{[kind, source].filter((text) => text && text !== actor).join(' · ')}</small>
      </>
    ),
  },
  {
    title: 'Action',
    render: ({ action, detail }) => (
      <>
        <code>{action}</code> <small>{detail}</small>
      </>
    ),
  },
  { title: 'Target', render: ({ target }) => target },
  { title: 'Member', render: ({ member }) => member },
  {
    title: 'Outcome',
    render: ({ outcome }) => <Badge tone={TONES[outcome]}>{capitalize(outcome)}</Badge>,
  },
];

export function AuditLog(): JSX.Element {
  /** The cursors of the pages up to the displayed one. */
  const cursors = useSignal<readonly string[]>([]);
  const actor = useSignal('');
  const before = cursors.value.at(-1);
  const query = new URLSearchParams({
    limit: String(PAGE_SIZE),
    ...(before !== undefined && { before }),
    ...(actor.value !== '' && { actor: actor.value }),
  });
  const page = useResource<AuditPage>(`core/1.0/audit?${query}`, { everyMs: 5_000 });
  const next = page.data?.next ?? undefined;
  const search = (
    <input
      type="search"
      aria-label="Filter by the actor's name"
      placeholder="Actor"
      onChange={(event) => {
        actor.value = event.currentTarget.value.trim();
        cursors.value = [];
      }}
    />
  );
  return (
    <Panel title="Audit log" description="Every change, on all members." actions={search}>
      {page.data?.complete === false && (
        <Notice tone="warning">
          The database is not available, so these are only this member's recent entries.
        </Notice>
      )}
      <Loaded resource={page}>
        {({ entries }) => (
          <Table
            label="Audit log"
            columns={COLUMNS}
            rows={entries}
            rowKey={({ id }) => id}
            empty={<Empty icon={ScrollText} title="No entries" />}
          />
        )}
      </Loaded>
      <div class="panel-footer">
        <code class="muted">{withCommandName(microctl('audit'))}</code>
        <div class="actions">
          <Button
            small
            disabled={before === undefined}
            onClick={() => (cursors.value = cursors.value.slice(0, -1))}
          >
            Newer
          </Button>
          <Button
            small
            disabled={next === undefined}
            onClick={() => (cursors.value = [...cursors.value, next ?? ''])}
          >
            Older
          </Button>
        </div>
      </div>
    </Panel>
  );
}
