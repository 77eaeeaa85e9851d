/** The settings that the cluster stores, and the members' own options that take precedence. */
import type { ClusterBackupSettings } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { useResource } from '../../api/resource.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Loaded } from '../../components/states.js';
import { BackupKey } from './backup-key.js';
import { BackupSchedule } from './backup-schedule.js';
import { SETTINGS } from './change-settings.js';
import { S3Destination } from './s3-destination.js';

const PARTS = [
  { title: 'Schedule', Content: BackupSchedule },
  { title: 'Encryption key', Content: BackupKey },
  { title: 'S3 destination', Content: S3Destination },
];

export function BackupSettings(): JSX.Element {
  const resource = useResource<ClusterBackupSettings>(SETTINGS, { everyMs: 30_000 });
  const overrides = resource.data?.overrides ?? [];
  return (
    <Panel title="Settings" description="The cluster stores them for all members.">
      {overrides.length > 0 && (
        <Notice>
          A member’s own options and variables take precedence over these settings:
          <ul class="sentences" tabIndex={0}>
            {overrides.map(({ description }) => (
              <li key={description}>{description}</li>
            ))}
          </ul>
        </Notice>
      )}
      <Loaded resource={resource}>
        {(settings) => (
          <div class="padded backup-settings">
            {PARTS.map(({ title, Content }) => (
              <div key={title}>
                <h3>{title}</h3>
                <Content settings={settings} />
              </div>
            ))}
          </div>
        )}
      </Loaded>
    </Panel>
  );
}
