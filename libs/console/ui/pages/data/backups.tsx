import type { DaemonBackupSettings } from '@microcluster/nest/client';
import { Download as DownloadIcon } from 'lucide-preact';
import type { JSX } from 'preact';
import { isDatabaseDown, type Json } from '../../api/client.js';
import { useOverview } from '../../api/overview.js';
import { useResource } from '../../api/resource.js';
import { can, isDisconnected } from '../../api/session.js';
import { Badge } from '../../components/badge.js';
import { Button, type ButtonProps } from '../../components/button.js';
import { Command } from '../../components/command.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { Missing, Table, type Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { microctl } from '../../format.js';
import { ProblemAdvice } from '../overview/problem-actions.js';
import { BackupSettings } from './backup-settings.js';
import { download, downloadBackup, isActive } from './download-backup.js';
import { DownloadState } from './download-state.js';
import { RestorePanel } from './restore.js';
import { StoredBackups } from './stored-backups.js';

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
  const problems = useOverview().data?.problems.filter(({ check }) => check === 'backups');
  return (
    <>
      {problems?.map((problem) => (
        <Notice key={problem.id} tone="warning">
          <p>
            <strong>{problem.problem}</strong>
          </p>
          <ProblemAdvice problem={problem} />
        </Notice>
      ))}
      {can('backup') && <BackupSettings />}
      {can('backup') && <StoredBackups />}
      <div class="columns">
        {can('backup') && <BackupPanel />}
        {can('restore') && <RestorePanel />}
      </div>
      {can('backup') && <Destinations />}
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
          busy={isActive(current)}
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

function Destinations(): JSX.Element {
  const settings = useResource<Json<DaemonBackupSettings>>('core/control/backups', {
    everyMs: 30_000,
    onEvents: true,
  });
  return (
    <Panel title="Destinations" description="Where this member stores its scheduled backups.">
      <Loaded resource={settings}>
        {({ status }) => (
          <Table
            label="Destinations"
            columns={DESTINATION_COLUMNS}
            rows={status}
            rowKey={({ destination }) => destination}
            empty={<Empty title="This member stores no scheduled backups" />}
          />
        )}
      </Loaded>
    </Panel>
  );
}
