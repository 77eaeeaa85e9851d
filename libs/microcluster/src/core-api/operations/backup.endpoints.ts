/** Backups. Go Microcluster has no such endpoints. */
import type { Readable } from 'node:stream';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Inject, Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest, RawReply } from '../../http/core-router/core-route.js';
import { BackupDownloads } from '../../operations/backup/backup-downloads.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { sourceOf, takeBackup } from '../../operations/backup/take-backup.js';
import {
  BACKUP_SETTINGS_PATH,
  backupDownloadSchema,
  backupSettingsSchema,
  type BackupDownload,
} from '../../protocol/backup-status.js';
import { encodeValue } from '../../protocol/parse-body.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { s3UrlOf } from '../../settings/s3-settings.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';

@Injectable()
export class BackupEndpoints {
  private readonly downloads = new BackupDownloads();

  constructor(
    private readonly runtime: MemberRuntime,
    private readonly daemon: Daemon,
    private readonly identity: MemberIdentity,
    private readonly state: StateDirectory,
    private readonly scheduled: ScheduledBackups,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
  ) {}

  @CoreRoute('GET', '/core/control/backup', {
    scope: 'backup',
    audit: 'backup.download',
    doc: {
      summary: 'Take a backup of the database',
      query: { id: 'Identifies the download in a request for its progress.' },
      rawType: 'application/vnd.sqlite3',
    },
  })
  async backUp({ query, signal }: CoreRequest): Promise<RawReply> {
    const { args, state, identity, runtime } = this;
    const source = sourceOf({ args, state, identity, runtime });
    const take = (onCopied?: (bytes: number) => void): Promise<Readable> =>
      takeBackup(source, anySignal(signal, this.daemon.drained), onCopied);
    const id = query.get('id');
    const bytes = await (id === null ? take() : this.downloads.track(id, take));
    // No Content-Length: a browser may keep a download that is shorter than that, but not one without its last chunk.
    return new RawReply(200, bytes, { 'Content-Type': 'application/vnd.sqlite3' });
  }

  @CoreRoute('GET', '/core/control/backup-downloads/{id}', {
    scope: 'backup',
    allowedBeforeInit: true,
    doc: { summary: 'Show the progress of a backup download', reply: backupDownloadSchema },
  })
  progress({ params }: CoreRequest): BackupDownload {
    const download = this.downloads.get(params['id'] ?? '');
    if (download !== undefined) return download;
    throw new MicroclusterError('RECORD_NOT_FOUND', { what: 'Backup download' });
  }

  @CoreRoute('GET', BACKUP_SETTINGS_PATH, {
    scope: 'backup',
    allowedBeforeInit: true,
    doc: { summary: 'Show where scheduled backups are stored', reply: backupSettingsSchema },
  })
  settings() {
    const { directory, s3 } = this.args.backups ?? {};
    return encodeValue(backupSettingsSchema, {
      directory,
      s3: s3 && {
        url: s3UrlOf(s3),
        endpoint: s3.endpoint,
        addressing_style: s3.addressingStyle,
        region: s3.region,
        credentials_file: s3.credentialsFile,
      },
      status: this.scheduled.status,
    });
  }
}
