/** The destinations of backups. They differ in who owns the backups, and in which member takes them. */
import { randomBytes } from 'node:crypto';
import type { Readable } from 'node:stream';
import { createDirectory } from '@microcluster/dqlite/internal/atomic-file';
import { isOnNetwork } from '@microcluster/dqlite/internal/file-system';
import { SerialQueue } from '../../async/serial-queue.js';
import { automaticBackupsIn } from '../../database/engine/backup-space.js';
import type { ParsedBackups } from '../../settings/backup-settings.js';
import { s3UrlOf, type S3Location } from '../../settings/s3-settings.js';
import { backupMarkFile } from '../../state/backup-mark.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { prepareBackupDirectory } from './storage/backup-directory.js';
import type { BackupStorage } from './storage/backup-storage.js';
import { DirectoryStorage } from './storage/directory-storage.js';
import { estimateBackup, takeBackup, type BackupSource } from './take-backup.js';

export interface OpenDestination {
  readonly storage: BackupStorage;
  /** The ID in the names of the backups that this member may delete there. */
  readonly mark: string;
  /** Whether the backups there survive the loss of the cluster's machines. */
  readonly isOffSite?: boolean;
}

export interface Destination {
  /** `automatic` is in the state directory. */
  readonly kind: 'automatic' | 'directory' | 's3';
  /** The configured path or URL. */
  readonly location: string;
  open(signal: AbortSignal): Promise<OpenDestination>;
  /** Whether this member takes a due backup. In S3, it otherwise first waits for another member to take it. */
  isResponsible(signal: AbortSignal): Promise<boolean>;
  /** Takes a backup if the destination has room for it, and passes it to `write`. */
  take(write: (backup: Readable) => Promise<void>, signal: AbortSignal): Promise<void>;
}

export interface DestinationsDeps {
  readonly own: Pick<ParsedBackups, 'automatic' | 'directory'>;
  readonly state: { readonly path: string };
  readonly source: () => BackupSource;
  /** The ID of the cluster's backups, which is created at the first call. */
  readonly clusterId: (signal: AbortSignal) => Promise<string>;
  readonly isLeader: (signal: AbortSignal) => Promise<boolean>;
  readonly isVoter: (signal: AbortSignal) => Promise<boolean>;
}

export class Destinations {
  /** Voters schedule their backups here, unless they have a directory of their own. */
  readonly automatic: Destination | undefined;
  /** Every member has its own backups in a directory. */
  readonly directory: Destination | undefined;
  private readonly markQueue = new SerialQueue();

  constructor(private readonly deps: DestinationsDeps) {
    const { automatic, directory } = deps.own;
    const inState = automaticBackupsIn(deps.state.path);
    this.automatic = automatic
      ? {
          ...this.local('automatic', inState, () =>
            createDirectory(inState, STATE_LAYOUT.automaticBackups.mode),
          ),
          isResponsible: async (signal) => directory === undefined && deps.isVoter(signal),
        }
      : undefined;
    this.directory =
      directory === undefined
        ? undefined
        : this.local('directory', directory, () =>
            prepareBackupDirectory(directory, deps.state.path),
          );
  }

  /** All members share the backups in a bucket, under a prefix that has the cluster's ID. */
  bucket(s3: S3Location): Destination {
    const { clusterId, isLeader, source } = this.deps;
    return {
      kind: 's3',
      location: s3UrlOf(s3),
      async open(signal) {
        const { S3Storage } = await import('./storage/s3-storage.js');
        const mark = await clusterId(signal);
        const key = s3.key === '' ? mark : `${s3.key}/${mark}`;
        return { storage: new S3Storage({ ...s3, key }), mark, isOffSite: true };
      },
      isResponsible: isLeader,
      take: async (write, signal) => write(await takeBackup(inSpareSpace(source()), signal)),
    };
  }

  private local(
    kind: Destination['kind'],
    location: string,
    prepare: () => Promise<void>,
  ): Destination {
    return {
      kind,
      location,
      open: async () => {
        await prepare();
        const [storage, mark] = [new DirectoryStorage(location), await this.loadOrCreateMark()];
        return { storage, mark, isOffSite: kind === 'directory' && (await isOnNetwork(location)) };
      },
      isResponsible: () => Promise.resolve(true),
      take: async (write, signal) => {
        const source = this.deps.source();
        const store = async (makeRoom?: (bytes: number) => Promise<void>): Promise<void> =>
          write(await takeBackup(source, signal, makeRoom));
        if (source.space === undefined) return store();
        return source.space.store(location, await estimateBackup(source, signal), store);
      },
    };
  }

  /**
   * The ID in the names of this member's backups. A bootstrap or a join deletes it, so a new cluster in the same state
   * directory never deletes the previous cluster's backups.
   */
  private loadOrCreateMark(): Promise<string> {
    const stateDir = this.deps.state.path;
    return this.markQueue.run(async () => {
      const stored = await backupMarkFile.read(stateDir);
      if (stored !== undefined) return stored;
      const mark = randomBytes(4).toString('hex');
      await backupMarkFile.write(stateDir, mark);
      return mark;
    });
  }
}

/** An upload can take hours, so its temporary copy must also leave room for the database's snapshots. */
function inSpareSpace(source: BackupSource): BackupSource {
  const { space } = source;
  return { ...source, limitIn: space && ((directory) => space.usableIn(directory)) };
}
