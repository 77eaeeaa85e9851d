import type { JSX } from 'preact';
import { messageOf } from '../../api/client.js';
import { Command } from '../../components/command.js';
import { Notice } from '../../components/notice.js';
import { Progress } from '../../components/progress.js';
import { formatBytes, microctl } from '../../format.js';
import type { Download } from './download-backup.js';

/** The progress or the outcome of a download. */
export function DownloadState(download: Download): JSX.Element {
  const { state, file, location, sent, total, error } = download;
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
    const identity = file.endsWith('.age') ? ['--identity', 'KEY_FILE'] : [];
    return (
      <>
        <Notice tone="good">
          The member has sent all {formatBytes(sent)} of {file}. Check in your browser’s downloads
          that it was saved.
        </Notice>
        <Command
          label="Verify the saved file"
          text={microctl('backups', 'verify', file, ...identity)}
        />
      </>
    );
  }
  if (total === null) {
    const label = location === undefined ? 'Copying the database' : 'Downloading';
    return <Progress label={label} fraction={undefined} />;
  }
  return (
    <Progress
      label="Downloading"
      fraction={Math.min(1, sent / total)}
      detail={`${formatBytes(sent)} of ${formatBytes(total)}`}
    />
  );
}
