/** The people who are logged in, and new login links. */
import type { LoginLink, Session, SessionRevocation } from '@microcluster/nest/client';
import { Link } from 'lucide-preact';
import type { JSX } from 'preact';
import { path, request } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { session } from '../../api/session.js';
import { HAS_USERS } from '../../branding.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Badge, Badges } from '../../components/badge.js';
import { Copyable } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { TablePanel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { microctl } from '../../format.js';
import { GRANT_FIELDS, useGrant } from './scopes.js';

const COLUMNS: readonly Column<Session>[] = [
  {
    title: 'Name',
    render: ({ id, name }) => (
      <>
        <strong>{name}</strong> {id === session.value?.id && <Badge tone="info">You</Badge>}
      </>
    ),
  },
  { title: 'Scopes', render: ({ granted }) => <Badges names={granted} /> },
  { title: 'Issued by', render: ({ member }) => member },
  { title: 'Expires', render: ({ expires_at: time }) => time !== null && <Time value={time} /> },
  {
    title: 'Actions',
    kind: 'actions',
    render: ({ id, name }) => (
      <ActionButton
        small
        label={`Revoke the session of ${name}`}
        dialog={<RevokeDialog id={id ?? ''} name={name} />}
      >
        Revoke
      </ActionButton>
    ),
  },
];

export function Sessions(): JSX.Element {
  const sessions = useResource<Session[]>('core/1.0/sessions', { everyMs: 10_000 });
  const create = (
    <ActionButton small icon={Link} dialog={<CreateLinkDialog />}>
      Create login link
    </ActionButton>
  );
  return (
    <TablePanel
      title="Sessions"
      description={`A login link${HAS_USERS ? ' or a password' : ''} starts a session.`}
      actions={create}
      resource={sessions}
      columns={COLUMNS}
      rowKey={({ id }, index) => id ?? index}
      empty={<Empty icon={Link} title="No sessions" />}
    />
  );
}

function CreateLinkDialog(): JSX.Element {
  const { name, scopes, fields } = useGrant("The person's name, which the audit log records.");
  return (
    <ActionDialog
      title="Create a login link"
      confirm="Create link"
      command={microctl('console', '--name', name || 'NAME', '--scopes', scopes.join(','))}
      fieldNames={GRANT_FIELDS}
      run={async () => {
        const body = { name, scopes };
        const link = await request<LoginLink>('POST', 'core/control/login-links', { body });
        return (
          <Dialog title={`Login link for ${name}`}>
            <p>
              The link works once, and expires <Time value={link.expires_at} />.
            </p>
            <Copyable label="Login link" text={link.url} />
            {link.fingerprint && (
              <Copyable label="SHA-256 fingerprint of the certificate" text={link.fingerprint} />
            )}
          </Dialog>
        );
      }}
    >
      {fields}
    </ActionDialog>
  );
}

function RevokeDialog({ id, name }: { readonly id: string; readonly name: string }): JSX.Element {
  return (
    <ActionDialog
      title={`Revoke the session of ${name}`}
      confirm="Revoke session"
      danger
      command={microctl('sessions', 'revoke', id)}
      run={async () => {
        const target = path`core/1.0/sessions/${id}`;
        const { replicated } = await request<SessionRevocation>('DELETE', target);
        return replicated
          ? `Revoked the session of ${name}.`
          : `Revoked the session of ${name} on the reachable members. The others learn of it when they reconnect.`;
      }}
    >
      <p>The session ends at once. A member that is cut off learns of revocations late.</p>
    </ActionDialog>
  );
}
