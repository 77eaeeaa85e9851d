/** The backups of all members and of S3. */
import type { ClusterBackup, ClusterBackups } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import { ChevronLeft, ChevronRight, Download, Plus } from 'lucide-preact';
import type { JSX, VNode } from 'preact';
import { APPLICATION_TIMEOUT_MS, request } from '../../api/client.js';
import { useLoader } from '../../api/resource.js';
import { isDisconnected } from '../../api/session.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Badge } from '../../components/badge.js';
import { Button } from '../../components/button.js';
import { Dialog } from '../../components/dialog.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { Table, type Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { count, formatBytes, formatNumber, formatTime, microctl } from '../../format.js';
import { downloadStoredBackup, isActive, storedDownload } from './download-backup.js';
import { DownloadState } from './download-state.js';
import { RestoreDialog } from './restore-dialog.js';
import { restore } from './run-restore.js';

const STORED = 'core/control/backups/stored';
/** The member waits for the other members and for S3. */
const LIST_TIMEOUT_MS = 60_000;
const PAGE_SIZE = 10;

const REASONS: Readonly<Record<string, string>> = {
  scheduled: 'Scheduled',
  manual: 'Manual',
  migration: 'Before a migration',
  restore: 'Before a restore',
  update: 'Before an update',
};

const COLUMNS: readonly Column<ClusterBackup>[] = [
  { title: 'Taken', render: ({ time }) => <Time value={time} absolute /> },
  {
    title: 'Stored in',
    render: (backup) => (
      <>
        {backup.member ?? 'S3'} {backup.other_cluster && <Badge tone="info">Another cluster</Badge>}
        {backup.destination === 'directory' && (
          <small>{backup.path?.replace(/\/[^/]+$/, '')}</small>
        )}
        {backup.other_cluster && <small>{backup.owner}</small>}
      </>
    ),
  },
  { title: 'Reason', render: ({ reason }) => REASONS[reason] ?? reason },
  { title: 'Size', kind: 'number', render: ({ size }) => formatBytes(size) },
  { title: 'Encrypted', render: ({ encrypted }) => (encrypted ? 'Yes' : 'No') },
  { title: 'Actions', kind: 'actions', render: (backup) => <RowActions backup={backup} /> },
];

export function StoredBackups(): JSX.Element {
  const stored = useLoader(
    STORED,
    (signal) => request<ClusterBackups>('GET', STORED, { signal, timeoutMs: LIST_TIMEOUT_MS }),
    { everyMs: 60_000 },
  );
  return (
    <Panel
      title="Stored backups"
      description="On all members and in S3. Like the database, those in a member’s state directory are not encrypted."
      actions={
        <ActionButton icon={Plus} dialog={<TakeDialog />}>
          Back up now
        </ActionButton>
      }
    >
      <Loaded resource={stored}>
        {({ backups, failures }) => (
          <>
            {failures.length > 0 && (
              <div class="padded">
                <Failures title="This list may be incomplete." failures={failures} />
              </div>
            )}
            <BackupTable backups={backups} />
          </>
        )}
      </Loaded>
      <div class="padded stack outcome" aria-live="polite">
        {storedDownload.value !== undefined && <DownloadState {...storedDownload.value} />}
      </div>
    </Panel>
  );
}

function BackupTable({ backups }: Pick<ClusterBackups, 'backups'>): JSX.Element {
  const chosen = useSignal(0);
  const pages = Math.ceil(backups.length / PAGE_SIZE);
  const page = Math.max(0, Math.min(chosen.value, pages - 1));
  const start = page * PAGE_SIZE;
  const rows = backups.slice(start, start + PAGE_SIZE);
  return (
    <>
      <Table
        label="Stored backups"
        columns={COLUMNS}
        rows={rows}
        rowKey={({ location }) => location}
        empty={<Empty title="No backups yet" />}
      />
      {pages > 1 && (
        <div class="panel-footer">
          <span class="muted" role="status">
            Backups {formatNumber(start + 1)}–{formatNumber(start + rows.length)} of{' '}
            {formatNumber(backups.length)}
          </span>
          <div class="actions">
            <Button
              small
              icon={ChevronLeft}
              label="Previous page"
              disabled={page === 0}
              onClick={() => (chosen.value = page - 1)}
            />
            <select
              class="page-select"
              aria-label="Page"
              value={page}
              onChange={({ currentTarget }) => (chosen.value = currentTarget.selectedIndex)}
            >
              {Array.from({ length: pages }, (_, at) => (
                <option key={at} value={at}>
                  Page {at + 1}
                </option>
              ))}
            </select>
            <Button
              small
              icon={ChevronRight}
              label="Next page"
              disabled={page === pages - 1}
              onClick={() => (chosen.value = page + 1)}
            />
          </div>
        </div>
      )}
    </>
  );
}

function RowActions({ backup }: { readonly backup: ClusterBackup }): JSX.Element {
  const name = `the backup of ${formatTime(backup.time)} in ${backup.member ?? 'S3'}`;
  return (
    <div class="actions">
      <Button
        small
        icon={Download}
        label={`Download ${name}`}
        busy={isActive(storedDownload.value) && storedDownload.value?.location === backup.location}
        disabled={isDisconnected.value}
        onClick={() => void downloadStoredBackup(backup.location)}
      >
        Download
      </Button>
      <ActionButton
        small
        scope="restore"
        label={`Restore ${name}`}
        disabled={restore.value?.state === 'running'}
        dialog={<RestoreDialog source={backup} />}
      >
        Restore
      </ActionButton>
    </div>
  );
}

function TakeDialog(): JSX.Element {
  return (
    <ActionDialog
      title="Back up now"
      confirm="Back up"
      command={microctl('backups', 'take')}
      run={take}
    >
      <p>
        This member stores a backup, and uploads it if an S3 destination is set. The cluster keeps
        working. A large database takes some minutes.
      </p>
    </ActionDialog>
  );
}

async function take(): Promise<string | VNode> {
  const { backups, failures } = await request<ClusterBackups>('POST', STORED, {
    timeoutMs: APPLICATION_TIMEOUT_MS,
  });
  const result = `Stored the backup in ${count(backups.length, 'destination')}.`;
  if (failures.length === 0) return result;
  return (
    <Dialog title="A destination failed">
      <Failures title={result} failures={failures} />
    </Dialog>
  );
}

function Failures(props: { readonly title: string; readonly failures: string[] }): JSX.Element {
  return (
    <Notice tone="warning">
      <strong>{props.title}</strong>
      <ul class="sentences" tabIndex={0}>
        {props.failures.map((failure) => (
          <li key={failure}>{failure}</li>
        ))}
      </ul>
    </Notice>
  );
}
