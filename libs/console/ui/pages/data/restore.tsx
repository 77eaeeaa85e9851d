/** The choice of a file to restore, and the progress and outcome of every restore. */
import type { RestoreReply } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import { Undo2, Upload } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { messageOf } from '../../api/client.js';
import { isDisconnected } from '../../api/session.js';
import { ActionButton, ActionError, NO_RESPONSE } from '../../components/action.js';
import { Button } from '../../components/button.js';
import { Command } from '../../components/command.js';
import { openDialog } from '../../components/dialog.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Progress } from '../../components/progress.js';
import { count, formatBytes, microctl } from '../../format.js';
import { sourceOfFile } from './backup-source.js';
import { OrphanedRows, RestoreDialog } from './restore-dialog.js';
import { restore, type Restore } from './run-restore.js';

export function RestorePanel(): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  const fileError = useSignal<unknown>(undefined);
  const current = restore.value;
  const outcome = useRef<HTMLDivElement>(null);
  // The restore of a stored backup starts in another panel.
  useEffect(() => {
    if (current !== undefined) outcome.current?.scrollIntoView({ block: 'nearest' });
  }, [current?.state]);
  const choose = async (element: HTMLInputElement): Promise<void> => {
    const file = element.files?.[0];
    // Clear the input, so that choosing the same file again causes another event.
    element.value = '';
    if (file === undefined) return;
    restore.value = undefined;
    fileError.value = undefined;
    try {
      openDialog(<RestoreDialog source={await sourceOfFile(file)} />);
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
        <div ref={outcome} class="stack outcome" aria-live="polite">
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

function RestoreState({ current }: { readonly current: Restore }): JSX.Element {
  if (current.state === 'canceled') {
    return <Notice>You canceled the upload. An incomplete upload changes nothing.</Notice>;
  }
  if (current.state === 'done') return <Restored {...current} />;
  if (current.state === 'failed') {
    if (current.error.isOutcomeUnknown) return <ActionError error={current.error} />;
    return (
      <Notice tone="critical">
        <strong>Nothing was restored.</strong> {messageOf(current.error)}
      </Notice>
    );
  }
  const { sent, total } = current;
  if (sent >= total && isDisconnected.value) return <ActionError error={NO_RESPONSE} />;
  if (sent >= total) return <Progress label="Verifying and restoring" fraction={undefined} />;
  return (
    <Progress
      label="Uploading"
      fraction={sent / total}
      detail={`${formatBytes(sent)} of ${formatBytes(total)}`}
    />
  );
}

function Restored(reply: RestoreReply): JSX.Element {
  const { restart_members: members, undo_location: location, undo_failure: failure } = reply;
  return (
    <>
      <Notice tone="good">
        Restored {count(reply.rows, 'row')} in {count(reply.tables, 'table')}.
      </Notice>
      {members.length > 0 && (
        <Notice tone="warning">
          <strong>Restart {members.join(', ')}</strong>, one member at a time. Until then, the
          application there may use data that it loaded before the restore.
        </Notice>
      )}
      <OrphanedRows rows={reply.orphaned_rows} />
      {failure && (
        <Notice tone="warning">
          <strong>You cannot undo this restore.</strong> {messageOf(failure)}
        </Notice>
      )}
      {location && (
        <div class="actions">
          <ActionButton
            icon={Undo2}
            dialog={<RestoreDialog source={{ location, encrypted: false }} />}
          >
            Undo
          </ActionButton>
          <span class="muted">Restores the backup that was taken just before.</span>
        </div>
      )}
    </>
  );
}
