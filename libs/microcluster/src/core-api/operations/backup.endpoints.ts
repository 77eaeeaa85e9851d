/** Backups. Go Microcluster has no such endpoints. */
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Inject, Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { automaticBackupsIn } from '../../database/engine/backup-space.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CORE_LISTENER } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest, RawReply } from '../../http/core-router/core-route.js';
import {
  BackupCatalog,
  MEMBER_BACKUP_FILE_PATH,
  MEMBER_BACKUPS_PATH,
} from '../../operations/backup/backup-catalog.js';
import { BackupDownloads } from '../../operations/backup/backup-downloads.js';
import { encodingOf } from '../../operations/backup/decrypt-backup.js';
import { ScheduledBackups } from '../../operations/backup/scheduled-backups.js';
import { sourceOf, takeBackup } from '../../operations/backup/take-backup.js';
import {
  BACKUP_SETTINGS_PATH,
  backupDownloadSchema,
  backupSettingsSchema,
  type BackupDownload,
} from '../../protocol/backup-status.js';
import {
  BACKUP_FILE_PATH,
  BACKUP_HEAD_PATH,
  backupHeadSchema,
  clusterBackupsSchema,
  MEMBER_SCHEME,
  STORED_BACKUPS_PATH,
  type BackupHead,
  type ClusterBackups,
} from '../../protocol/cluster-backups.js';
import { encodeValue } from '../../protocol/parse-body.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { s3UrlOf } from '../../settings/s3-settings.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';

const BINARY = 'application/octet-stream';
/** Enough for 16 post-quantum recipients. */
const AGE_HEADER_BYTES = 64 * 1024;
const ID_DOC = { id: 'Identifies the download in a request for its progress.' };
const LOCATION_DOC = { location: 'The location in the list of stored backups.' };

@Injectable()
export class BackupEndpoints {
  private readonly downloads = new BackupDownloads();

  constructor(
    private readonly runtime: MemberRuntime,
    private readonly daemon: Daemon,
    private readonly identity: MemberIdentity,
    private readonly state: StateDirectory,
    private readonly scheduled: ScheduledBackups,
    private readonly catalog: BackupCatalog,
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
  ) {}

  @CoreRoute('GET', '/core/control/backup', {
    scope: 'backup',
    audit: 'backup.download',
    doc: {
      summary: 'Take a backup of the database',
      query: ID_DOC,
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
  async settings({ signal }: CoreRequest) {
    const { automatic, directory } = this.args.backups;
    const { s3 } = await this.catalog.settings(signal);
    return encodeValue(backupSettingsSchema, {
      automatic: automatic ? automaticBackupsIn(this.state.path) : undefined,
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

  @CoreRoute('GET', STORED_BACKUPS_PATH, {
    scope: 'backup',
    allowedBeforeInit: true,
    doc: { summary: 'List the backups of all members and of S3', reply: clusterBackupsSchema },
  })
  list({ signal }: CoreRequest): Promise<ClusterBackups> {
    return this.catalog.all(signal);
  }

  @CoreRoute('POST', STORED_BACKUPS_PATH, {
    scope: 'backup',
    audit: 'backup.take',
    doc: { summary: 'Store a backup on this member and in S3', reply: clusterBackupsSchema },
  })
  async take({ signal }: CoreRequest): Promise<ClusterBackups> {
    const { backups, failures } = await this.scheduled.takeNow(
      anySignal(signal, this.daemon.drained),
    );
    if (backups.length === 0)
      throw new MicroclusterError('FAILED', { reason: failures.join('. ') });
    const described = backups.flatMap(
      ({ destination, storage, file }) =>
        this.catalog.describe(destination.kind, storage, file) ?? [],
    );
    return { backups: described, failures };
  }

  @CoreRoute('GET', BACKUP_FILE_PATH, {
    scope: 'backup',
    audit: 'backup.download',
    allowedBeforeInit: true,
    doc: {
      summary: 'Download a stored backup',
      query: { ...LOCATION_DOC, ...ID_DOC },
      rawType: BINARY,
    },
  })
  async download(request: CoreRequest): Promise<RawReply> {
    const [location, id] = [request.query.get('location') ?? '', request.query.get('id')];
    request.audit({ target: location });
    const open = (): Promise<Readable> => this.open(location, request);
    const bytes = await (id === null ? open() : this.downloads.track(id, open));
    return new RawReply(200, bytes, { 'Content-Type': BINARY });
  }

  @CoreRoute('GET', BACKUP_HEAD_PATH, {
    scope: 'backup',
    allowedBeforeInit: true,
    doc: {
      summary: 'Show the first bytes of an encrypted backup',
      query: LOCATION_DOC,
      reply: backupHeadSchema,
    },
  })
  async head({ query, signal }: CoreRequest): Promise<BackupHead> {
    let head = Buffer.alloc(0);
    for await (const chunk of this.catalog.read(query.get('location') ?? '', signal)) {
      head = Buffer.concat([head, chunk.subarray(0, AGE_HEADER_BYTES - head.length)]);
      if (head.length === AGE_HEADER_BYTES) break;
    }
    // The start of any other backup has data, whose download belongs in the audit log.
    if (encodingOf(head) !== 'age') throw new InvalidValueError('The backup is not encrypted');
    return { base64: head.toString('base64') };
  }

  @CoreRoute('GET', MEMBER_BACKUPS_PATH, {
    allowedBeforeInit: true,
    doc: { summary: 'List the backups of this member', reply: clusterBackupsSchema },
  })
  listOwn({ signal }: CoreRequest): Promise<ClusterBackups> {
    return this.catalog.local(signal);
  }

  @CoreRoute('GET', MEMBER_BACKUP_FILE_PATH, {
    listeners: [CORE_LISTENER],
    allowedBeforeInit: true,
    doc: {
      summary: 'Send another member a backup of this member',
      query: { file: "The backup's file name." },
      rawType: BINARY,
    },
  })
  async sendOwn(request: CoreRequest): Promise<RawReply> {
    const location = `${MEMBER_SCHEME}${this.identity.name}/${request.query.get('file')}`;
    return new RawReply(200, await this.open(location, request), { 'Content-Type': BINARY });
  }

  /** Waits for the first bytes, so that a backup that cannot be read gets an error response. */
  private async open(location: string, { signal }: CoreRequest): Promise<Readable> {
    const bytes = this.catalog.read(location, anySignal(signal, this.daemon.drained));
    const stream = Readable.from(bytes, { objectMode: false });
    await once(stream, 'readable');
    return stream;
  }
}
