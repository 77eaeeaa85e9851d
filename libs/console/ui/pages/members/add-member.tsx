/** Issues a join token, and shows it until the new member has joined. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { request } from '../../api/client.js';
import { useOverview } from '../../api/overview.js';
import { HAS_SETUP } from '../../branding.js';
import { ActionDialog } from '../../components/action.js';
import { Command, Copyable } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { Field } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { QrCode } from '../../components/qr-code.js';
import { count, microctl } from '../../format.js';

const LIFETIMES_IN_HOURS = [1, 3, 24];
const NANOSECONDS_PER_HOUR = 3_600e9;

export function AddMemberDialog(props: { readonly name?: string }): JSX.Element {
  const name = useSignal(props.name ?? '');
  const hours = useSignal(3);
  const trimmed = name.value.trim();
  return (
    <ActionDialog
      title="Add a member"
      confirm="Create token"
      command={microctl('tokens', 'add', trimmed || 'NAME', '--expire-after', `${hours.value}h`)}
      run={async () => {
        const body = { name: trimmed, expire_after: hours.value * NANOSECONDS_PER_HOUR };
        const token = await request<string>('POST', 'core/control/tokens', { body });
        return <JoinDialog name={trimmed} token={token} />;
      }}
    >
      <p>A new machine joins with a single-use token.</p>
      <Field label="Name" hint="The name of the new member, usually its host name.">
        <input
          required
          value={name.value}
          autocomplete="off"
          autocapitalize="off"
          onInput={(event) => (name.value = event.currentTarget.value)}
        />
      </Field>
      <Field label="Expires after">
        <select
          value={hours.value}
          onChange={(event) => (hours.value = Number(event.currentTarget.value))}
        >
          {LIFETIMES_IN_HOURS.map((option) => (
            <option key={option} value={option}>
              {count(option, 'hour')}
            </option>
          ))}
        </select>
      </Field>
    </ActionDialog>
  );
}

export function JoinDialog(props: { readonly name: string; readonly token: string }): JSX.Element {
  const { name, token } = props;
  const member = useOverview().data?.members.find((known) => known.name === name);
  const hasJoined = member?.status === 'online' && member.role !== 'PENDING';
  return (
    <Dialog title={`Join token for ${name}`} wide>
      {!hasJoined && (
        <div class="join">
          <div class="stack">
            {HAS_SETUP && (
              <p>
                Open the setup page of the new machine, and choose “Join a cluster”. Enter the name{' '}
                <strong>{name}</strong>, and paste this token.
              </p>
            )}
            <Copyable label="Join token" text={token} />
            <Command
              label={`${HAS_SETUP ? 'Or run' : 'Run'} this on ${name} with its address, then paste the token`}
              text={microctl('init', name, 'IP:PORT')}
            />
            <p class="muted">Keep the token secret. A machine that joins can read all data.</p>
          </div>
          <QrCode label="The join token as a QR code" text={token} />
        </div>
      )}
      <div role="status">
        {hasJoined ? (
          <Notice tone="good">{name} has joined the cluster.</Notice>
        ) : (
          <Notice>Waiting for {name} to join. You can close this dialog.</Notice>
        )}
      </div>
    </Dialog>
  );
}
