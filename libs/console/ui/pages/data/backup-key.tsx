/** The key that encrypts the backups. The cluster stores only its public part. */
import { useSignal } from '@preact/signals';
import { Download } from 'lucide-preact';
import type { JSX } from 'preact';
import { saveBlob } from '../../api/download.js';
import { ActionButton, ActionDialog, ActionError } from '../../components/action.js';
import { Button } from '../../components/button.js';
import { Copyable } from '../../components/command.js';
import { Field } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { microctl } from '../../format.js';
import { changeSettings, SETTINGS_SCOPE, type SettingsProps } from './change-settings.js';
import { KEY_FIELD, KeyField, withKeyFile } from './key-field.js';
import { createKey, readRecipients, type NewKey } from './key-file.js';

export function BackupKey({ settings }: SettingsProps): JSX.Element {
  const { recipients } = settings;
  return (
    <>
      {recipients.length === 0 && (
        <p>Backups in S3 are always encrypted. The members keep only the public key.</p>
      )}
      {recipients.map((recipient) => (
        <Copyable key={recipient} label="Public key" text={recipient} />
      ))}
      <div class="actions">
        <ActionButton
          scope={SETTINGS_SCOPE}
          variant={recipients.length === 0 ? 'primary' : 'default'}
          dialog={<CreateKeyDialog settings={settings} />}
        >
          Create key
        </ActionButton>
        <ActionButton scope={SETTINGS_SCOPE} dialog={<ExistingKeyDialog settings={settings} />}>
          Use an existing key
        </ActionButton>
      </div>
    </>
  );
}

function CreateKeyDialog({ settings }: SettingsProps): JSX.Element {
  const key = useSignal<NewKey | undefined>(undefined);
  const failure = useSignal<unknown>(undefined);
  const isSaved = useSignal(false);
  const download = async (): Promise<void> => {
    try {
      const created = await createKey();
      // Every download of one dialog has the same key.
      saveKey((key.value ??= created));
    } catch (error) {
      failure.value = error;
    }
  };
  const recipient = key.value?.recipient;
  return (
    <ActionDialog
      title="Create an encryption key"
      confirm="Use this key"
      disabled={!isSaved.value}
      command={microctl('backups', 'create-key', 'FILE')}
      run={() => storeRecipients([recipient ?? ''])}
    >
      <p>
        Your browser creates the key, and the cluster gets only its public part. Keep the file
        outside the cluster, for example in a password manager.{' '}
        <strong>Without it, you cannot restore an encrypted backup.</strong>
      </p>
      <ReplacementWarning settings={settings} />
      <div class="actions">
        <Button icon={Download} onClick={() => void download()}>
          Download the key
        </Button>
      </div>
      {failure.value !== undefined && <ActionError error={failure.value} />}
      <Field label="I have saved the key file in a safe place">
        <input
          type="checkbox"
          disabled={recipient === undefined}
          onChange={({ currentTarget }) => (isSaved.value = currentTarget.checked)}
        />
      </Field>
    </ActionDialog>
  );
}

function ExistingKeyDialog({ settings }: SettingsProps): JSX.Element {
  return (
    <ActionDialog
      title="Use an existing key"
      confirm="Use this key"
      command={microctl('backups', 'set', '--recipient', 'PUBLIC_KEY')}
      fieldNames={[KEY_FIELD]}
      run={async (values) => storeRecipients(await withKeyFile(values, readRecipients))}
    >
      <p>
        Choose a key file from this page or from age-keygen. To rebuild a lost cluster, choose that
        cluster’s key.
      </p>
      <ReplacementWarning settings={settings} />
      <KeyField />
    </ActionDialog>
  );
}

function ReplacementWarning({ settings }: SettingsProps): JSX.Element | null {
  if (settings.recipients.length === 0) return null;
  return (
    <Notice tone="warning">
      This replaces the current key for new backups. Keep the current key file, because you still
      need it to restore older backups.
    </Notice>
  );
}

async function storeRecipients(recipients: string[]): Promise<string> {
  await changeSettings({ recipients });
  return 'Saved the public key.';
}

/** The name has the start of the public key, so that the files of several keys can be told apart. */
function saveKey({ recipient, text }: NewKey): void {
  saveBlob(new Blob([text], { type: 'text/plain' }), `backup-key-${recipient.slice(0, 12)}.txt`);
}
