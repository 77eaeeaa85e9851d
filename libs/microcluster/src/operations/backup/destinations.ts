/** The destinations of scheduled backups. They differ in who owns the backups, and in which member takes them. */
import { randomBytes } from 'node:crypto';
import { createDirectory } from '@microcluster/dqlite/internal/atomic-file';
import type { ParsedBackups } from '../../settings/backup-settings.js';
import { s3UrlOf, type S3Location } from '../../settings/s3-settings.js';
import { backupMarkFile } from '../../state/backup-mark.js';
import type { BackupStorage } from './storage/backup-storage.js';
import { DirectoryStorage } from './storage/directory-storage.js';

export interface Destination {
  readonly kind: 'directory' | 's3';
  /** The configured path or URL. */
  readonly location: string;
  /** Returns the storage, and the ID in the names of the backups that this schedule owns there. */
  open(signal: AbortSignal): Promise<{ readonly storage: BackupStorage; readonly mark: string }>;
  /** Whether this member takes a due backup immediately. Otherwise it first waits for another member to take it. */
  isResponsible(signal: AbortSignal): Promise<boolean>;
}

export interface DestinationDeps {
  readonly state: { readonly path: string };
  /** The ID of the cluster's backups, which is created at the first call. */
  readonly clusterId: (signal: AbortSignal) => Promise<string>;
  readonly isLeader: (signal: AbortSignal) => Promise<boolean>;
}

export function destinationsOf(
  { directory, s3 }: Pick<ParsedBackups, 'directory' | 's3'>,
  deps: DestinationDeps,
): Destination[] {
  return [
    ...(directory === undefined ? [] : [memberDirectory(directory, deps)]),
    ...(s3 === undefined ? [] : [clusterBucket(s3, deps)]),
  ];
}

/** Every member has its own backups in a directory. */
function memberDirectory(directory: string, { state }: DestinationDeps): Destination {
  return {
    kind: 'directory',
    location: directory,
    async open() {
      await createDirectory(directory, 0o700);
      return { storage: new DirectoryStorage(directory), mark: await loadOrCreateMark(state.path) };
    },
    isResponsible: () => Promise.resolve(true),
  };
}

/** All members share the backups in a bucket, under a prefix that has the cluster's ID. */
function clusterBucket(s3: S3Location, { clusterId, isLeader }: DestinationDeps): Destination {
  return {
    kind: 's3',
    location: s3UrlOf(s3),
    async open(signal) {
      const { S3Storage } = await import('./storage/s3-storage.js');
      const mark = await clusterId(signal);
      const key = s3.key === '' ? mark : `${s3.key}/${mark}`;
      return { storage: new S3Storage({ ...s3, key }), mark };
    },
    isResponsible: isLeader,
  };
}

/**
 * The ID in the names of this member's backups. A bootstrap or a join deletes it, so a new cluster in the same state
 * directory never deletes the previous cluster's backups.
 */
async function loadOrCreateMark(stateDir: string): Promise<string> {
  const stored = await backupMarkFile.read(stateDir);
  if (stored !== undefined) return stored;
  const mark = randomBytes(4).toString('hex');
  await backupMarkFile.write(stateDir, mark);
  return mark;
}
