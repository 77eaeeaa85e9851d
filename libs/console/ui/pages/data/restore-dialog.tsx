/** Asks for the key of an encrypted backup, and shows what a restore would change before it starts. */
import type { RestorePreviewReply } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { messageOf } from '../../api/client.js';
import { session } from '../../api/session.js';
import { ActionDialog } from '../../components/action.js';
import { Button } from '../../components/button.js';
import { Details } from '../../components/details.js';
import { closeDialog, Dialog } from '../../components/dialog.js';
import { Field } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { Progress } from '../../components/progress.js';
import { Time } from '../../components/time.js';
import { formatBytes } from '../../format.js';
import { readHead, type BackupSource } from './backup-source.js';
import { KEY_FIELD, KeyField, withKeyFile } from './key-field.js';
import { deriveFileKey } from './key-file.js';
import { previewRestore, startRestore } from './run-restore.js';

interface RestoreProps {
  readonly source: BackupSource;
}

type Detail = readonly [label: string, value: ComponentChildren];

export function RestoreDialog({ source }: RestoreProps): JSX.Element {
  if (!source.encrypted) return <ConfirmRestore source={source} />;
  const run = async (values: FormData): Promise<JSX.Element> => {
    const head = await readHead(source);
    const fileKey = await withKeyFile(values, (file) => deriveFileKey(file, head));
    return <ConfirmRestore source={{ ...source, fileKey }} />;
  };
  return (
    <ActionDialog
      title="This backup is encrypted"
      confirm="Continue"
      command={undefined}
      fieldNames={[KEY_FIELD]}
      run={run}
    >
      <Details items={[nameOf(source)]} />
      <KeyField />
    </ActionDialog>
  );
}

function ConfirmRestore({ source }: RestoreProps): JSX.Element {
  const isAccepted = useSignal(false);
  const preview = useSignal<RestorePreviewReply | undefined>(undefined);
  const failure = useSignal<unknown>(undefined);
  useEffect(() => {
    const closed = new AbortController();
    previewRestore(source, closed.signal).then(
      (reply) => (preview.value = reply),
      (error: unknown) => (failure.value = error),
    );
    return () => closed.abort();
  }, [source, preview, failure]);
  const footer = (
    <>
      <Button onClick={closeDialog}>Cancel</Button>
      <Button type="submit" variant="danger" disabled={!isAccepted.value}>
        Restore
      </Button>
    </>
  );
  const confirm = (): void => {
    closeDialog();
    void startRestore(source);
  };
  return (
    <Dialog title="Restore this backup?" footer={footer} onSubmit={confirm}>
      <Details items={[nameOf(source), ...(preview.value ? headerOf(preview.value) : [])]} />
      <Notice tone="warning">
        Every change since this backup is lost, on all members. Writes wait or fail until the
        restore has finished. The members may then restart, one at a time.
      </Notice>
      {failure.value === undefined ? (
        <DroppedTables tables={preview.value?.dropped_tables} />
      ) : (
        <Notice tone="critical">
          <strong>Nothing was restored.</strong> {messageOf(failure.value)}
        </Notice>
      )}
      <OrphanedRows rows={preview.value?.orphaned_rows} />
      {preview.value?.notices?.map((notice) => (
        <Notice key={notice}>{notice}</Notice>
      ))}
      <Field label={`Replace all data of the cluster of ${session.value?.member}`}>
        <input
          type="checkbox"
          disabled={preview.value === undefined}
          onChange={({ currentTarget }) => (isAccepted.value = currentTarget.checked)}
        />
      </Field>
    </Dialog>
  );
}

function nameOf(source: BackupSource): Detail {
  return 'file' in source
    ? ['File', `${source.file.name} (${formatBytes(source.file.size)})`]
    : ['Location', source.location];
}

function headerOf({ created, member, application }: RestorePreviewReply): Detail[] {
  return [
    ['Taken', <Time value={created} absolute />],
    ['Member', member],
    ['Version', application],
  ];
}

function DroppedTables({
  tables,
}: {
  readonly tables: readonly string[] | undefined;
}): JSX.Element | null {
  if (tables === undefined) return <Progress label="Checking the backup" fraction={undefined} />;
  if (tables.length === 0) return null;
  return (
    <Notice tone="critical">
      The backup lacks these tables, so the restore drops them with all of their rows:{' '}
      <strong>{tables.join(', ')}</strong>
    </Notice>
  );
}

export function OrphanedRows({
  rows = [],
}: {
  readonly rows: readonly string[] | undefined;
}): JSX.Element | null {
  if (rows.length === 0) return null;
  return (
    <Notice tone="critical">
      The backup refers to members or records that this cluster lacks, so the restore makes these
      changes:
      <ul>
        {rows.map((line) => (
          <li key={line}>
            <strong>{line}</strong>
          </li>
        ))}
      </ul>
      Reconcilers may remove the external resources of deleted rows. To keep a member’s rows, add a
      member with its name before you restore.
    </Notice>
  );
}
