/** The removed members that formation keeps out until an operator admits them. */
import type { AdmissionsReply } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { path, request } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Panel } from '../../components/panel.js';
import { Table, type Column } from '../../components/table.js';
import { microctl } from '../../format.js';

const COLUMNS: readonly Column<string>[] = [
  { title: 'Name', render: (name) => <strong>{name}</strong> },
  {
    title: 'Actions',
    kind: 'actions',
    render: (name) => (
      <ActionButton small label={`Admit ${name}`} dialog={<AdmitDialog name={name} />}>
        Admit
      </ActionButton>
    ),
  },
];

/** Empty in a cluster without founders, and `undefined` until it has loaded. */
export function useRemovedMembers(): readonly string[] | undefined {
  return useResource<AdmissionsReply>('core/control/formation/admissions', {
    everyMs: 15_000,
    onEvents: true,
  }).data?.removed;
}

export function RemovedMembers(): JSX.Element | null {
  const removed = useRemovedMembers() ?? [];
  if (removed.length === 0) return null;
  return (
    <Panel
      title="Removed members"
      description="A machine with one of these names joins with the shared secret only after you admit it."
    >
      <Table label="Removed names" columns={COLUMNS} rows={removed} rowKey={(name) => name} />
    </Panel>
  );
}

export function AdmitDialog({ name }: { readonly name: string }): JSX.Element {
  return (
    <ActionDialog
      title={`Admit ${name}`}
      confirm="Admit"
      command={microctl('formation', 'admit', name)}
      run={async () => {
        await request('PUT', path`core/control/formation/admissions/${name}`);
        return `Admitted ${name}. It joins as soon as its daemon runs.`;
      }}
    >
      <p>
        The next machine that has the name {name} and the shared secret joins by itself, and can
        read all data. This includes the removed machine, if it still runs.
      </p>
    </ActionDialog>
  );
}
