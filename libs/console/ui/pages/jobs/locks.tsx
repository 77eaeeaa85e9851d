/** The locks that are held. */
import type { LockInfo } from '@microcluster/services/locks';
import { LockOpen } from 'lucide-preact';
import type { JSX } from 'preact';
import type { Json } from '../../api/client.js';
import { TablePanel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { formatDuration } from '../../format.js';
import { CommandButton, useRows } from './commands.js';
import { actionsColumn } from './parts.js';

/** A row of `microctl locks list`. */
type Lock = Json<LockInfo>;

export function Locks(): JSX.Element {
  const locks = useRows<Lock>(['locks', 'list']);
  const columns: Column<Lock>[] = [
    { title: 'Name', render: ({ name }) => <span class="job-name">{name}</span> },
    { title: 'Holder', render: ({ member }) => member },
    { title: 'Acquired', render: ({ acquiredAt }) => <Time value={acquiredAt} /> },
    {
      title: 'Time to live',
      render: ({ ttlMs }) => (ttlMs < 1_000 ? `${ttlMs} ms` : formatDuration(ttlMs)),
    },
    { title: 'Fencing token', kind: 'number', render: ({ fencingToken }) => fencingToken },
    ...actionsColumn<Lock>(({ name }) => (
      <CommandButton verb="Break" subject={name} words={['locks', 'break', name]} danger>
        The holder loses the lock. It may keep running for a moment after another one starts.
      </CommandButton>
    )),
  ];
  const empty = (
    <Empty icon={LockOpen} title="No locks are held">
      A lock is listed only while a member holds it.
    </Empty>
  );
  return (
    <TablePanel
      title="Locks"
      description="The locks that members hold now."
      resource={locks}
      columns={columns}
      rowKey={({ name }) => name}
      empty={empty}
    />
  );
}
