/** The S3 destination that the cluster stores. No response contains its access key. */
import type { S3DestinationChange } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import { messageOf, request } from '../../api/client.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Button } from '../../components/button.js';
import { Details } from '../../components/details.js';
import { Field, TextInput } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { microctl } from '../../format.js';
import { changeSettings, SETTINGS_SCOPE, textOf, type SettingsProps } from './change-settings.js';

const FIELDS = [
  'url',
  'endpoint',
  'region',
  'addressing_style',
  'access_key_id',
  'secret_access_key',
] as const;

export function S3Destination({ settings }: SettingsProps): JSX.Element {
  const { s3 } = settings;
  const needsKey = settings.recipients.length === 0;
  return (
    <>
      {s3 === null ? (
        <p>
          A copy in S3-compatible storage survives the loss of all machines.
          {needsKey && ' It needs an encryption key first.'}
        </p>
      ) : (
        <Details
          items={[
            ['URL', s3.url],
            ['Endpoint', s3.endpoint ?? 'Amazon S3'],
          ]}
        />
      )}
      <div class="actions">
        <ActionButton
          scope={SETTINGS_SCOPE}
          variant={s3 === null && !needsKey ? 'primary' : 'default'}
          disabled={s3 === null && needsKey}
          dialog={<DestinationDialog settings={settings} />}
        >
          {s3 === null ? 'Set destination' : 'Change destination'}
        </ActionButton>
        {s3 !== null && (
          <ActionButton
            scope={SETTINGS_SCOPE}
            label="Remove destination"
            dialog={<RemoveDialog url={s3.url} />}
          >
            Remove
          </ActionButton>
        )}
      </div>
    </>
  );
}

function destinationOf(values: FormData): S3DestinationChange {
  const fields = Object.fromEntries(FIELDS.map((name) => [name, textOf(values, name)]));
  return { ...fields, url: fields['url'] ?? '' };
}

function DestinationDialog({ settings: { s3 } }: SettingsProps): JSX.Element {
  const fields = useRef<HTMLDivElement>(null);
  /** A test belongs to the values that it was started with, so an edit discards it. */
  const test = useSignal<{ readonly result?: JSX.Element } | undefined>(undefined);
  const runTest = async (): Promise<void> => {
    const form = fields.current?.closest('form');
    if (!form?.reportValidity()) return;
    const running = (test.value = {});
    const body = { s3: destinationOf(new FormData(form)) };
    const result = await request('POST', 'core/control/backups/test', { body }).then(
      () => <Notice tone="good">The test passed. The member can store backups there.</Notice>,
      (error: unknown) => (
        <Notice tone="critical">
          <strong>The test failed.</strong> {messageOf(error)}
        </Notice>
      ),
    );
    if (test.value === running) test.value = { result };
  };
  return (
    <ActionDialog
      title="S3 destination"
      confirm="Save"
      command={microctl('backups', 'set', '--s3-url', s3?.url ?? 's3://BUCKET/PREFIX')}
      run={async (values) => {
        await changeSettings({ s3: destinationOf(values) });
        return 'Saved the S3 destination.';
      }}
    >
      <div class="stack" ref={fields} onInput={() => (test.value = undefined)}>
        <Field label="URL" hint="The bucket and a prefix: s3://BUCKET/PREFIX">
          <TextInput name="url" required defaultValue={s3?.url} />
        </Field>
        <Field
          label="Endpoint"
          hint="Such as https://s3.example.com. Leave it empty for Amazon S3."
        >
          <TextInput name="endpoint" defaultValue={s3?.endpoint} />
        </Field>
        <div class="field-pair">
          <Field label="Region">
            <TextInput name="region" placeholder="Optional" defaultValue={s3?.region} />
          </Field>
          <Field label="Addressing style">
            <select name="addressing_style">
              <option value="">Automatic</option>
              {['path', 'virtual'].map((style) => (
                <option key={style} selected={style === s3?.addressing_style}>
                  {style}
                </option>
              ))}
            </select>
          </Field>
        </div>
        <Field label="Access key ID">
          <TextInput name="access_key_id" required={s3 === null} />
        </Field>
        <Field
          label="Secret access key"
          hint={
            s3 === null
              ? undefined
              : 'Leave both fields empty to keep the stored access key. Another endpoint needs them again.'
          }
        >
          <input
            type="password"
            name="secret_access_key"
            required={s3 === null}
            autocomplete="new-password"
          />
        </Field>
      </div>
      <div class="actions">
        <Button
          busy={test.value !== undefined && test.value.result === undefined}
          onClick={() => void runTest()}
        >
          Test
        </Button>
      </div>
      <div class="outcome" aria-live="polite">
        {test.value?.result}
      </div>
    </ActionDialog>
  );
}

function RemoveDialog({ url }: { readonly url: string }): JSX.Element {
  return (
    <ActionDialog
      title="Remove the S3 destination"
      confirm="Remove"
      danger
      command={microctl('backups', 'set', '--clear-s3')}
      run={async () => {
        await changeSettings({ s3: null });
        return 'Removed the S3 destination.';
      }}
    >
      <p>
        The cluster stops storing backups in {url}, and forgets the access key. The backups there
        remain, but this page no longer lists them.
      </p>
    </ActionDialog>
  );
}
