/** The credentials of scripts. */
import type { ApiToken, CreatedApiToken } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import { KeyRound } from 'lucide-preact';
import type { JSX } from 'preact';
import { path, request } from '../../api/client.js';
import { clockOffsetMs, now } from '../../api/clock.js';
import { useResource } from '../../api/resource.js';
import { session } from '../../api/session.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Badge, Badges } from '../../components/badge.js';
import { Copyable } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { Field } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { TablePanel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { formatDuration, microctl } from '../../format.js';
import { GRANT_FIELDS, useGrant } from './scopes.js';

interface Lifetime {
  /** The value of `--expire-after`. */
  readonly flag: string;
  readonly seconds: number;
}

const LIFETIMES: readonly Lifetime[] = [
  { flag: '1h', seconds: 3_600 },
  ...[1, 7, 30, 90, 365].map((days) => ({ flag: `${days}d`, seconds: days * 86_400 })),
];

const COLUMNS: readonly Column<ApiToken>[] = [
  {
    title: 'Name',
    render: (token) => (
      <>
        <strong>{token.name}</strong> <ExpiredBadge token={token} />{' '}
        <small>
          Created by {token.created_by} <Time value={token.created_at} />
        </small>
      </>
    ),
  },
  { title: 'Scopes', render: ({ scopes }) => <Badges names={scopes} /> },
  { title: 'Last used', render: (token) => timeOrNever(token.last_used_at) },
  { title: 'Expires', render: (token) => timeOrNever(token.expires_at) },
  {
    title: 'Actions',
    kind: 'actions',
    render: ({ name }) => (
      <ActionButton small label={`Revoke the token ${name}`} dialog={<RevokeDialog name={name} />}>
        Revoke
      </ActionButton>
    ),
  },
];

export function ApiTokens(): JSX.Element {
  const tokens = useResource<ApiToken[]>('core/1.0/api-tokens', { everyMs: 15_000 });
  const create = (
    <ActionButton small icon={KeyRound} dialog={<CreateDialog />}>
      Create API token
    </ActionButton>
  );
  return (
    <TablePanel
      title="API tokens"
      description="Scripts authenticate with a token."
      actions={create}
      resource={tokens}
      columns={COLUMNS}
      rowKey={({ id }) => id}
      empty={
        <Empty icon={KeyRound} title="No API tokens">
          Create one to take backups or read the status from another machine.
        </Empty>
      }
    />
  );
}

function CreateDialog(): JSX.Element {
  const { name, scopes, fields } = useGrant('The purpose of the token, such as nightly-backup.');
  const lifetime = useSignal<Lifetime | undefined>(undefined);
  const isUser = session.value?.is_user === true;
  const limit = isUser ? undefined : (session.value?.expires_at ?? undefined);
  const flags = lifetime.value === undefined ? [] : ['--expire-after', lifetime.value.flag];
  // Keep the chosen lifetime when it becomes too long, so that the member rejects it and the choice does not change unseen.
  const possible = LIFETIMES.filter(
    (it) => it === lifetime.value || limit === undefined || it.seconds * 1_000 < msUntil(limit),
  );
  return (
    <ActionDialog
      title="Create an API token"
      confirm="Create token"
      command={microctl(
        'api-tokens',
        'create',
        name || 'NAME',
        '--scopes',
        scopes.join(','),
        ...flags,
      )}
      fieldNames={[...GRANT_FIELDS, 'expires_in_seconds']}
      run={async () => {
        const body = { name, scopes, expires_in_seconds: lifetime.value?.seconds };
        const { token } = await request<CreatedApiToken>('POST', 'core/1.0/api-tokens', { body });
        return (
          <Dialog title={`API token ${name}`}>
            <Notice tone="warning">Copy the token now. It is shown only once.</Notice>
            <Copyable label="API token" text={token} />
          </Dialog>
        );
      }}
    >
      {fields}
      <Field
        label="Expires"
        name="expires_in_seconds"
        hint={
          limit === undefined ? (
            isUser && 'The token also ends if your user is removed.'
          ) : (
            <>
              The token cannot outlast your session, which ends <Time value={limit} />. For a longer
              lifetime, run the command on a member.
            </>
          )
        }
      >
        <select
          onChange={({ currentTarget }) => {
            lifetime.value = LIFETIMES.find(({ flag }) => flag === currentTarget.value);
          }}
        >
          <option value="">{limit === undefined ? 'Never' : 'With your session'}</option>
          {possible.map(({ flag, seconds }) => (
            <option key={flag} value={flag}>
              After {formatDuration(seconds * 1_000)}
            </option>
          ))}
        </select>
      </Field>
    </ActionDialog>
  );
}

function RevokeDialog({ name }: { readonly name: string }): JSX.Element {
  return (
    <ActionDialog
      title={`Revoke the token ${name}`}
      confirm="Revoke token"
      danger
      command={microctl('api-tokens', 'revoke', name)}
      run={async () => {
        await request('DELETE', path`core/1.0/api-tokens/${name}`);
        return `Revoked the token ${name}.`;
      }}
    >
      <p>Scripts that use it stop working. A member that is cut off learns of revocations late.</p>
    </ActionDialog>
  );
}

function ExpiredBadge({ token }: { readonly token: ApiToken }): JSX.Element | null {
  const isExpired = token.expires_at !== null && msUntil(token.expires_at) <= 0;
  return isExpired ? <Badge tone="warning">Expired</Badge> : null;
}

/** By the member's clock. */
function msUntil(time: string): number {
  return Date.parse(time) - now.value - clockOffsetMs.value;
}

function timeOrNever(time: string | null): JSX.Element {
  return time === null ? <span class="muted">Never</span> : <Time value={time} />;
}
