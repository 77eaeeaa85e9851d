import type { DaemonBackupSettings } from '@microcluster/nest/client';
import { Download as DownloadIcon } from 'lucide-preact';
import type { JSX } from 'preact';
import { isDatabaseDown, messageOf, type Json } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { can, isDisconnected } from '../../api/session.js';
import { Badge } from '../../components/badge.js';
import { Button, type ButtonProps } from '../../components/button.js';
import { Command } from '../../components/command.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Progress } from '../../components/progress.js';
import { Empty, Loaded } from '../../components/states.js';
import { Missing, Table, type Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { formatBytes, microctl } from '../../format.js';
import { download, downloadBackup, isActive, type Download } from './download-backup.js';
import { RestorePanel } from './restore.js';

type Destination = Json<DaemonBackupSettings>['status'][number];

const DESTINATION_COLUMNS: readonly Column<Destination>[] = [
  { title: 'Destination', render: ({ location }) => <code>{location}</code> },
  {
    title: 'Newest backup',
    render: ({ newest }) =>
      newest === undefined ? <Missing text="None yet" /> : <Time value={newest} />,
  },
  {
    title: 'Status',
    render: ({ failure, newest }) => {
      if (failure === undefined) {
        return newest === undefined ? <Badge>Waiting</Badge> : <Badge tone="good">OK</Badge>;
      }
      return (
        <>
          <Badge tone="critical">Failing</Badge>
          <small>{failure}</small>
        </>
      );
    },
  },
];

export function Backups(): JSX.Element {
  return (
    <>
      <div class="columns">
        {can('backup') && <BackupPanel />}
        {can('restore') && <RestorePanel />}
      </div>
      {can('backup') && <ScheduledBackups />}
    </>
  );
}

function BackupPanel(): JSX.Element {
  return (
    <Panel title="Back up">
      <div class="padded stack">
        <p>
          A backup is a consistent copy of the database, taken while the cluster keeps working. It
          contains the application’s data, and none of the cluster’s keys, tokens or sessions.
        </p>
        <BackupButton variant="primary" />
        <Command text={microctl('backup')} />
      </div>
    </Panel>
  );
}

/** The button, and the progress of its download. */
export function BackupButton(props: Pick<ButtonProps, 'variant'>): JSX.Element {
  const current = download.value;
  return (
    <>
      <div class="actions">
        <Button
          {...props}
          icon={DownloadIcon}
          busy={current !== undefined && isActive(current)}
          disabled={isDisconnected.value || isDatabaseDown.value}
          onClick={() => void downloadBackup()}
        >
          Download a backup
        </Button>
      </div>
      <div class="stack outcome" aria-live="polite">
        {current !== undefined && <DownloadState {...current} />}
      </div>
    </>
  );
}

function DownloadState({ state, file, sent, total, error }: Download): JSX.Element {
  if (state === 'failed') {
    return (
      <Notice tone="critical">
        <p>
          <strong>The backup is incomplete.</strong> {messageOf(error)}
        </p>
        <p>If the browser has saved {file}, delete it.</p>
      </Notice>
    );
  }
  if (state === 'sent') {
    return (
      <>
        <Notice tone="good">
          The member has sent all {formatBytes(sent)} of {file}. Check in your browser’s downloads
          that it was saved.
        </Notice>
        <Command label="Verify the saved file" text={microctl('backups', 'verify', file)} />
      </>
    );
  }
  if (total === null) return <Progress label="Copying the database" fraction={undefined} />;
  return (
    <Progress
      label="Downloading"
      fraction={Math.min(1, sent / total)}
      detail={`${formatBytes(sent)} of ${formatBytes(total)}`}
    />
  );
}

function ScheduledBackups(): JSX.Element {
  const settings = useResource<Json<DaemonBackupSettings>>('core/control/backups', {
    everyMs: 30_000,
    onEvents: true,
  });
  return (
    <Panel title="Scheduled backups" description="As this member last saw them.">
      <Loaded resource={settings}>
        {({ status }) => (
          <Table
            label="Scheduled backups"
            columns={DESTINATION_COLUMNS}
            rows={status}
            rowKey={({ destination }) => destination}
            empty={
              <Empty title="No backups are scheduled">
                Configure the daemon with a backup directory or an S3 bucket.
              </Empty>
            }
          />
        )}
      </Loaded>
    </Panel>
  );
}
