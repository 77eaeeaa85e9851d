/** The join tokens that have not been used yet. */
import type { TokenRecord } from '@microcluster/nest/client';
import { Ticket } from 'lucide-preact';
import type { JSX } from 'preact';
import { path, request, type Json } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { TablePanel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { microctl } from '../../format.js';
import { JoinDialog } from './add-member.js';

type JoinToken = Json<TokenRecord>;

const COLUMNS: readonly Column<JoinToken>[] = [
  { title: 'Name', render: ({ name }) => <strong>{name}</strong> },
  {
    title: 'Expires',
    // A token that never expires has a time in the year 1.
    render: ({ expires_at: time }) => (Date.parse(time) < 0 ? 'Never' : <Time value={time} />),
  },
  {
    title: 'Actions',
    kind: 'actions',
    render: ({ name, token }) => (
      <>
        <ActionButton
          small
          label={`Show the token for ${name}`}
          dialog={<JoinDialog name={name} token={token} />}
        >
          Show
        </ActionButton>
        <ActionButton
          small
          label={`Revoke the token for ${name}`}
          dialog={<RevokeDialog name={name} />}
        >
          Revoke
        </ActionButton>
      </>
    ),
  },
];

export function JoinTokens(): JSX.Element {
  const tokens = useResource<JoinToken[] | null>('core/control/tokens', {
    everyMs: 15_000,
    onEvents: true,
  });
  return (
    <TablePanel
      title="Join tokens"
      resource={tokens}
      columns={COLUMNS}
      rowKey={({ name }) => name}
      empty={
        <Empty icon={Ticket} title="No join tokens">
          A token appears here from its creation until it is used or expires.
        </Empty>
      }
    />
  );
}

function RevokeDialog({ name }: { readonly name: string }): JSX.Element {
  return (
    <ActionDialog
      title={`Revoke the token for ${name}`}
      confirm="Revoke token"
      danger
      command={microctl('tokens', 'revoke', name)}
      run={async () => {
        await request('DELETE', path`core/control/tokens/${name}`);
        return `Revoked the token for ${name}.`;
      }}
    >
      <p>No machine will be able to join with this token.</p>
    </ActionDialog>
  );
}
