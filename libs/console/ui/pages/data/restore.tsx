import type { RestorePreviewReply } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import { Upload } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { messageOf } from '../../api/client.js';
import { isDisconnected, session } from '../../api/session.js';
import { ActionError } from '../../components/action.js';
import { Button } from '../../components/button.js';
import { Command } from '../../components/command.js';
import { Details } from '../../components/details.js';
import { closeDialog, Dialog, openDialog } from '../../components/dialog.js';
import { Field } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Progress } from '../../components/progress.js';
import { Time } from '../../components/time.js';
import { count, formatBytes, microctl } from '../../format.js';
import { readBackupHeader, type BackupSummary } from './backup-file.js';
import { previewRestore, restore, uploadBackup, type Restore } from './upload-backup.js';

export function RestorePanel(): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  const fileError = useSignal<unknown>(undefined);
  const current = restore.value;
  const choose = async (element: HTMLInputElement): Promise<void> => {
    const file = element.files?.[0];
    // Clear the input, so that choosing the same file again causes another event.
    element.value = '';
    if (file === undefined) return;
    restore.value = undefined;
    fileError.value = undefined;
    try {
      openDialog(<ConfirmRestore file={file} header={await readBackupHeader(file)} />);
    } catch (error) {
      fileError.value = error;
    }
  };
  return (
    <Panel title="Restore">
      <div class="padded stack">
        <p>
          A restore replaces all of the application’s data with a backup, in one transaction. The
          members, tokens and sessions remain.
        </p>
        <div class="actions">
          <input
            ref={input}
            type="file"
            hidden
            onChange={({ currentTarget }) => void choose(currentTarget)}
          />
          <Button
            icon={Upload}
            busy={current?.state === 'running'}
            disabled={isDisconnected.value}
            onClick={() => input.current?.click()}
          >
            Choose a backup
          </Button>
          {current?.state === 'running' && <Button onClick={current.cancel}>Cancel</Button>}
        </div>
        <div class="stack outcome" aria-live="polite">
          {fileError.value !== undefined && (
            <Notice tone="critical">{messageOf(fileError.value)}</Notice>
          )}
          {current !== undefined && <RestoreState current={current} />}
        </div>
        <Command text={microctl('restore', 'FILE')} />
      </div>
    </Panel>
  );
}

function ConfirmRestore(props: {
  readonly file: File;
  readonly header: BackupSummary;
}): JSX.Element {
  const { file, header } = props;
  const isAccepted = useSignal(false);
  const preview = useSignal<RestorePreviewReply | undefined>(undefined);
  const failure = useSignal<unknown>(undefined);
  useEffect(() => {
    const closed = new AbortController();
    previewRestore(file, closed.signal).then(
      (reply) => (preview.value = reply),
      (error: unknown) => (failure.value = error),
    );
    return () => closed.abort();
  }, [file, preview, failure]);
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
    uploadBackup(file);
  };
  return (
    <Dialog title="Restore this backup?" footer={footer} onSubmit={confirm}>
      <Details
        items={[
          ['File', `${file.name} (${formatBytes(file.size)})`],
          ['Taken', <Time value={header.created} absolute />],
          ['Member', header.member],
          ['Version', header.application],
        ]}
      />
      <Notice tone="warning">
        Every change since this backup is lost, on all members. Writes wait or fail until the
        restore has finished.
      </Notice>
      {failure.value === undefined ? (
        <DroppedTables tables={preview.value?.dropped_tables} />
      ) : (
        <Notice tone="critical">
          <strong>Nothing was restored.</strong> {messageOf(failure.value)}
        </Notice>
      )}
      <OrphanedRows rows={preview.value?.orphaned_rows} />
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

function OrphanedRows({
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

function RestoreState({ current }: { readonly current: Restore }): JSX.Element {
  if (current.state === 'canceled') {
    return <Notice>You canceled the upload. An incomplete upload changes nothing.</Notice>;
  }
  if (current.state === 'done') {
    return (
      <>
        <Notice tone="good">
          Restored {count(current.rows, 'row')} in {count(current.tables, 'table')}.
        </Notice>
        <OrphanedRows rows={current.orphaned_rows} />
      </>
    );
  }
  if (current.state === 'failed') {
    if (current.error.isOutcomeUnknown) return <ActionError error={current.error} />;
    return (
      <Notice tone="critical">
        <strong>Nothing was restored.</strong> {messageOf(current.error)}
      </Notice>
    );
  }
  const { sent, total } = current;
  if (sent >= total) return <Progress label="Verifying and restoring" fraction={undefined} />;
  return (
    <Progress
      label="Uploading"
      fraction={sent / total}
      detail={`${formatBytes(sent)} of ${formatBytes(total)}`}
    />
  );
}
