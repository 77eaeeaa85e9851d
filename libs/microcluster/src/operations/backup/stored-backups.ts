/** Finds stored backups in a directory, in S3 or on a member. Only the last needs a daemon. */
import path from 'node:path';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { S3Connection } from '../../settings/s3-options.js';
import type { Environment } from '../../settings/read-settings.js';
import { isS3Url, parseS3Location } from '../../settings/s3-settings.js';
import { daemonFor, listThrough, type DaemonOption } from './daemon-backups.js';
import { parseScheduledName } from './decide-schedule.js';
import type { BackupStorage } from './storage/backup-storage.js';
import { DirectoryStorage } from './storage/directory-storage.js';

/** How far the clock of a member may be ahead of this machine's, in milliseconds. */
const MAX_CLOCK_SKEW_MS = 3_600_000;
/** An error lists at most this many owners. */
const MAX_CHOICES = 10;

/** Options for reading from a directory or from S3. */
export interface StorageOptions {
  /** How to reach the server, for an `s3://` URL. */
  readonly s3?: S3Connection;
  /** The source of the defaults of `s3`. Default: `process.env`. */
  readonly environment?: Environment;
  readonly signal?: AbortSignal;
}

/** A scheduled backup in a directory or in S3. */
export interface StoredBackup {
  /** Its path or `s3://` URL. */
  readonly location: string;
  /** When it was taken, according to its name. */
  readonly time: Date;
  /** The ID of the cluster (in S3) or of the member (in a directory) that took it. */
  readonly owner: string;
  /** In bytes. */
  readonly size: number;
  readonly isEncrypted: boolean;
}

/** The backups in a directory, under an `s3://` URL or at `member://MEMBER`, oldest first. Other files are left out. */
export async function listStoredBackups(
  location: string,
  options: StorageOptions & DaemonOption,
): Promise<StoredBackup[]> {
  const signal = options.signal ?? new AbortController().signal;
  const daemon = await daemonFor(location, options);
  if (daemon !== undefined) {
    const { backups, failures } = await listThrough(daemon, location, signal);
    if (backups.length === 0 && failures.length > 0) {
      throw new Error([`Found no backups in ${location}.`, ...failures].join('\n'));
    }
    return backups.toReversed().map((backup) => ({
      location: backup.location,
      time: new Date(backup.time),
      owner: backup.owner,
      size: backup.size,
      isEncrypted: backup.encrypted,
    }));
  }
  const storage = await storageAt(location, options);
  const files = await storage.list(signal);
  return files
    .flatMap(({ name, size }): StoredBackup[] => {
      const parsed = parseScheduledName(path.posix.basename(name));
      if (parsed === undefined) return [];
      const { time, mark: owner, isEncrypted } = parsed;
      return [
        { location: `${storage.location}/${name}`, time: new Date(time), owner, size, isEncrypted },
      ];
    })
    .toSorted((a, b) => a.time.getTime() - b.time.getTime());
}

/**
 * The newest backup, if all have one owner. After a disaster, the newest backup of all is the one that the new cluster
 * has taken of its empty database.
 *
 * @param backups oldest first
 * @throws InvalidValueError if there is none, if they have several owners, or if a wrong clock has dated some of them
 */
export function latestOf(all: readonly StoredBackup[], location: string): StoredBackup {
  // Otherwise a repeated command would undo its own restore.
  const backups = all.filter(
    (it) => parseScheduledName(path.basename(it.location))?.reason !== 'restore',
  );
  const newestOfOwners = [...new Map(backups.map((backup) => [backup.owner, backup])).values()];
  const [only, ...others] = newestOfOwners;
  if (only === undefined)
    throw new InvalidValueError(`There are no scheduled backups in ${location}`);
  if (others.length === 0) {
    const limit = currentDate().getTime() + MAX_CLOCK_SKEW_MS;
    const past = backups.findLast(({ time }) => time.getTime() <= limit) ?? only;
    if (past === only) return only;
    throw new InvalidValueError(
      `${only.location} is dated in the future, so a clock is or was wrong. Name the backup to use. The latest one with a past date is ${past.location}`,
    );
  }
  const choices = newestOfOwners
    .toSorted((a, b) => b.time.getTime() - a.time.getTime())
    .slice(0, MAX_CHOICES)
    .map((backup) => `\n  ${backup.location} (${backup.size} bytes)`);
  throw new InvalidValueError(
    `${location} has backups of ${newestOfOwners.length} ${isS3Url(location) ? 'clusters' : 'members'}, so name the one to use. A cluster that was just formed has only backed up its empty database. The latest of each:${choices.join('')}`,
  );
}

/** The storage at a path or an `s3://` URL. */
export async function storageAt(location: string, options: StorageOptions): Promise<BackupStorage> {
  if (!isS3Url(location)) return new DirectoryStorage(path.resolve(location));
  const { S3Storage } = await import('./storage/s3-storage.js');
  const { s3 = {}, environment = process.env } = options;
  return new S3Storage(parseS3Location(location, s3, environment));
}
