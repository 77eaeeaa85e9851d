/** The people who log in with a password. */
import type { User } from '@microcluster/nest/client';
import { UserPlus, UserRound } from 'lucide-preact';
import type { JSX } from 'preact';
import { path, request } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { session } from '../../api/session.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Badge, Badges } from '../../components/badge.js';
import {
  HiddenUserName,
  NEW_PASSWORD_FIELDS,
  NewPasswordFields,
  newPasswordIn,
} from '../../components/new-password.js';
import { TablePanel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { microctl } from '../../format.js';
import { GRANT_FIELDS, useGrant, useScopes } from './scopes.js';

const COLUMNS: readonly Column<User>[] = [
  {
    title: 'Name',
    render: (user) => (
      <>
        <strong>{user.name}</strong> {isSelf(user) && <Badge tone="info">You</Badge>}{' '}
        <small>
          Added by {user.created_by} <Time value={user.created_at} />
        </small>
      </>
    ),
  },
  { title: 'Scopes', render: ({ scopes }) => <Badges names={scopes} /> },
  { title: 'Actions', kind: 'actions', render: (user) => !isSelf(user) && <Actions user={user} /> },
];

export function Users(): JSX.Element {
  const users = useResource<User[]>('core/1.0/users', { everyMs: 15_000 });
  const add = (
    <ActionButton small icon={UserPlus} dialog={<AddDialog />}>
      Add user
    </ActionButton>
  );
  return (
    <TablePanel
      title="Users"
      description="A user logs in with a password."
      actions={add}
      resource={users}
      columns={COLUMNS}
      rowKey={({ name }) => name}
      empty={
        <Empty icon={UserRound} title="No users">
          Add one to log in without a login link.
        </Empty>
      }
    />
  );
}

function isSelf({ name }: User): boolean {
  return session.value?.is_user === true && session.value.name === name;
}

interface UserProps {
  readonly user: User;
}

function Actions({ user }: UserProps): JSX.Element {
  const { name } = user;
  return (
    <>
      <ActionButton small label={`Change scopes of ${name}`} dialog={<ScopesDialog user={user} />}>
        Change scopes
      </ActionButton>
      <ActionButton small label={`Set password of ${name}`} dialog={<PasswordDialog user={user} />}>
        Set password
      </ActionButton>
      <ActionButton small label={`Remove ${name}`} dialog={<RemoveDialog user={user} />}>
        Remove
      </ActionButton>
    </>
  );
}

function AddDialog(): JSX.Element {
  const { name, scopes, fields } = useGrant(
    'The name for the login, such as alice or an email address.',
  );
  return (
    <ActionDialog
      title="Add a user"
      confirm="Add user"
      command={microctl('users', 'add', name || 'NAME', '--scopes', scopes.join(','))}
      fieldNames={[...GRANT_FIELDS, ...NEW_PASSWORD_FIELDS]}
      run={async (values) => {
        const body = { name, scopes, password: newPasswordIn(values) };
        await request('POST', 'core/1.0/users', { body });
        return `Added the user ${name}.`;
      }}
    >
      {fields}
      <HiddenUserName name={name} />
      <NewPasswordFields label="Password" />
    </ActionDialog>
  );
}

function ScopesDialog({ user }: UserProps): JSX.Element {
  const { name } = user;
  const { scopes, field } = useScopes(user.scopes);
  return (
    <ActionDialog
      title={`Change the scopes of ${name}`}
      confirm="Change scopes"
      command={microctl('users', 'change', name, '--scopes', scopes.join(','))}
      fieldNames={['scopes']}
      run={async () => {
        await request('PUT', path`core/1.0/users/${name}`, { body: { scopes } });
        return `Changed the scopes of ${name}.`;
      }}
    >
      <p>The user's sessions and API tokens lose the rights that you remove.</p>
      {field}
    </ActionDialog>
  );
}

function PasswordDialog({ user: { name } }: UserProps): JSX.Element {
  return (
    <ActionDialog
      title={`Set the password of ${name}`}
      confirm="Set password"
      command={microctl('users', 'change', name, '--ask-password')}
      fieldNames={NEW_PASSWORD_FIELDS}
      run={async (values) => {
        const body = { password: newPasswordIn(values) };
        await request('PUT', path`core/1.0/users/${name}`, { body });
        return `Set the password of ${name}.`;
      }}
    >
      <p>The user's sessions end. The user's API tokens keep working.</p>
      <HiddenUserName name={name} />
      <NewPasswordFields label="New password" />
    </ActionDialog>
  );
}

function RemoveDialog({ user: { name } }: UserProps): JSX.Element {
  return (
    <ActionDialog
      title={`Remove the user ${name}`}
      confirm="Remove user"
      danger
      command={microctl('users', 'remove', name)}
      run={async () => {
        await request('DELETE', path`core/1.0/users/${name}`);
        return `Removed the user ${name}.`;
      }}
    >
      <p>The user's sessions end, and the API tokens that the user has created stop working.</p>
    </ActionDialog>
  );
}
