/** Issues a join token, and shows it until the new member has joined. */
import type { OverviewMember } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import { Plus } from 'lucide-preact';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ApiError, fieldError, path, request } from '../../api/client.js';
import { useOverview } from '../../api/overview.js';
import { useResource } from '../../api/resource.js';
import { HAS_SETUP } from '../../branding.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Button } from '../../components/button.js';
import { Command, Copyable } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { Field, TextInput } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { QrCode } from '../../components/qr-code.js';
import { count, microctl } from '../../format.js';
import { freeName, isSameName } from './free-name.js';
import { nameAdvice } from './name-advice.js';
import { RemoveMemberDialog } from './remove-member.js';

const TOKENS = 'core/control/tokens';
const LIFETIMES_IN_HOURS = [1, 3, 24];
const NANOSECONDS_PER_HOUR = 3_600e9;
const CHANGE_UNFINISHED =
  'The cluster has not finished adding or removing a member. Check the Overview, and try again';

export function AddMemberButton(): JSX.Element {
  return (
    <ActionButton variant="primary" icon={Plus} scope="members" dialog={<AddMemberDialog />}>
      Add member
    </ActionButton>
  );
}

export function AddMemberDialog(props: { readonly name?: string }): JSX.Element {
  const name = useSignal(props.name ?? '');
  const hours = useSignal(3);
  const trimmed = name.value.trim();
  const members = useOverview().data?.members;
  const holder = members?.find((member) => isSameName(member.name, trimmed));
  const tokens = (useResource<{ name: string }[] | null>(TOKENS).data ?? []).map((it) => it.name);
  const replaces = tokens.includes(trimmed);
  return (
    <ActionDialog
      title="Add a member"
      confirm="Create token"
      disabled={members === undefined || holder !== undefined}
      command={microctl('tokens', 'add', trimmed || 'NAME', '--expire-after', `${hours.value}h`)}
      fieldNames={['name']}
      run={async () => (
        <JoinDialog name={trimmed} token={await createToken(trimmed, hours.value, replaces)} />
      )}
    >
      <p>A new machine joins with a single-use token.</p>
      <Field
        label="Name"
        name="name"
        hint="The name of the new member, usually its host name. Each member needs its own."
      >
        <TextInput required value={name.value} entered={name} />
      </Field>
      {holder !== undefined && (
        <NameTaken holder={holder} tokens={tokens} onChoose={(free) => (name.value = free)} />
      )}
      {holder === undefined && replaces && (
        <Notice>{trimmed} has an unused token. The new token replaces it.</Notice>
      )}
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

/**
 * The endpoint rejects a name that has an unused token, as Go Microcluster does.
 *
 * @param replaces whether the dialog has said that it replaces that token
 */
async function createToken(name: string, hours: number, replaces: boolean): Promise<string> {
  const body = { name, expire_after: hours * NANOSECONDS_PER_HOUR };
  const issue = (): Promise<string> => request<string>('POST', TOKENS, { body });
  try {
    return await issue();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.field === 'name') throw fieldError('name', nameAdvice(name));
    if (error.reason === 'MEMBERSHIP_INCONSISTENT')
      throw new Error(CHANGE_UNFINISHED, { cause: error });
    if (error.reason !== 'TOKEN_EXISTS') throw error;
    if (!replaces)
      throw fieldError(
        'name',
        `${name} has just got a token. To replace it, select “Create token” again`,
      );
    await request('DELETE', path`core/control/tokens/${name}`);
    return issue();
  }
}

/** Machines from one disk image have the same host name, and a replacement often gets the name of a dead machine. */
function NameTaken(props: {
  readonly holder: OverviewMember;
  /** The names that have a token. */
  readonly tokens: readonly string[];
  readonly onChoose: (name: string) => void;
}): JSX.Element {
  const { name, status } = props.holder;
  const members = useOverview().data?.members ?? [];
  const free = freeName(name, [...members.map((it) => it.name), ...props.tokens]);
  const isOffline = status === 'offline';
  return (
    <Notice tone="critical">
      <p>
        {name} is already a member. Choose another name, which need not be the host name.
        {isOffline && ` ${name} is offline. To replace it under the same name, remove it first.`}
      </p>
      <div class="actions">
        <Button small onClick={() => props.onChoose(free)}>
          Use {free}
        </Button>
        {isOffline && (
          <ActionButton
            small
            dialog={
              <RemoveMemberDialog name={name} replacement={<AddMemberDialog name={name} />} />
            }
          >
            Remove {name}
          </ActionButton>
        )}
      </div>
    </Notice>
  );
}

export function JoinDialog(props: { readonly name: string; readonly token: string }): JSX.Element {
  const { name, token } = props;
  const member = useOverview().data?.members.find((known) => known.name === name);
  const isMember = member !== undefined && member.role !== 'PENDING';
  // The API also issues a token for a member's name. That member has not joined with it.
  const [isTaken] = useState(isMember);
  const hasJoined = !isTaken && isMember && member.status === 'online';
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
        ) : isTaken ? (
          <Notice tone="warning">
            {name} is already a member. A new machine needs another name.
          </Notice>
        ) : (
          <Notice>Waiting for {name} to join. You can close this dialog.</Notice>
        )}
      </div>
    </Dialog>
  );
}
