/** Deletes a cluster that has one member, and continues on the machine's setup page. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { ApiError, APPLICATION_TIMEOUT_MS, request } from '../../api/client.js';
import { session } from '../../api/session.js';
import { continueAfterReset } from '../../api/setup.js';
import { HAS_SETUP } from '../../branding.js';
import { ActionDialog } from '../../components/action.js';
import { Command } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { Field, TextInput } from '../../components/field.js';
import { HiddenUserName } from '../../components/new-password.js';
import { Notice } from '../../components/notice.js';
import { microctl } from '../../format.js';
import { BackupButton } from '../data/backups.js';
import { download, isActive } from '../data/download-backup.js';

export function ResetMemberDialog({ name }: { readonly name: string }): JSX.Element {
  const typed = useSignal('');
  const hasHookFailed = useSignal(false);
  const user = session.value;
  const command = microctl('cluster', 'reset', name);
  if (user?.is_user !== true) {
    return (
      <Dialog title={`Reset ${name}`}>
        <p>
          A reset deletes the cluster and all its data. It needs a login with a password, or a shell
          on {name}.
        </p>
        <Command text={command} />
      </Dialog>
    );
  }
  const run = async (values: FormData): Promise<string> => {
    const body = { name, password: values.get('password'), force: values.has('force') };
    try {
      const { link } = await request<{ link: { url: string } | null }>(
        'POST',
        'core/control/reset',
        {
          body,
          timeoutMs: APPLICATION_TIMEOUT_MS,
        },
      );
      continueAfterReset(name, link?.url);
      return `Resetting ${name}.`;
    } catch (error) {
      if (error instanceof ApiError && error.field === 'force') hasHookFailed.value = true;
      throw error;
    }
  };
  return (
    <ActionDialog
      title={`Reset ${name}`}
      confirm="Reset machine"
      danger
      disabled={typed.value.trim() !== name || isActive(download.value)}
      command={command}
      fieldNames={['password']}
      run={run}
    >
      <Notice tone="warning">
        This deletes the cluster with all its data, users and installed certificates, and the
        automatic backups on {name}.{' '}
        {HAS_SETUP
          ? `${name} then shows its setup page, where it can join another cluster.`
          : `You then need a shell on ${name} to create or join a cluster.`}{' '}
        To keep the data, download a backup first.
      </Notice>
      <BackupButton />
      <Field label={`Type ${name} to confirm`}>
        <TextInput entered={typed} />
      </Field>
      <HiddenUserName name={user.name} />
      <Field label="Your password" name="password">
        <input type="password" name="password" required autocomplete="current-password" />
      </Field>
      {hasHookFailed.value && (
        <Field
          label="Reset even if the hook fails"
          hint="The application may then leave its files on this machine."
        >
          <input type="checkbox" name="force" />
        </Field>
      )}
    </ActionDialog>
  );
}
