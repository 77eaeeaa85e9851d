/** Turns the backup that an operator names into a plain local file, by downloading and decrypting it if necessary. */
import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { isS3Url, parseS3Url, s3UrlOf } from '../../settings/s3-settings.js';
import { daemonFor, isMemberUrl, readThrough, type DaemonOption } from './daemon-backups.js';
import { assertPlaintextAllowed, decrypted, encodingOf, HEAD_BYTES } from './decrypt-backup.js';
import type { Bytes } from './storage/backup-storage.js';
import { latestOf, listStoredBackups, storageAt, type StorageOptions } from './stored-backups.js';

/** Options that select a backup and decrypt it. */
export interface BackupSourceOptions extends StorageOptions {
  /** The source is a directory, an S3 prefix or `member://MEMBER`, and its newest backup is used. Default `false`. */
  readonly latest?: boolean;
  /** A file with age private keys, as `age-keygen` writes it. An encrypted backup needs it, and any other is rejected. */
  readonly identityFile?: string;
}

/** A backup that is ready to be verified and restored. */
export interface PlainBackup {
  /** A path that this process can open. */
  readonly file: string;
  /** The path or URL that it came from. */
  readonly location: string;
}

/** Runs `work` with the backup at `source`, which is a path, an `s3://` URL or `member://MEMBER/FILE`. */
export async function withPlainBackup<T>(
  source: string,
  options: BackupSourceOptions & DaemonOption,
  work: (backup: PlainBackup) => Promise<T>,
): Promise<T> {
  const { identityFile } = options;
  const identities =
    identityFile === undefined
      ? undefined
      : await (await import('./age.js')).readIdentities(identityFile);
  const location =
    options.latest === true
      ? latestOf(await listStoredBackups(source, options), source).location
      : source;
  if (isPrefix(location)) throw notOneBackup(location);
  if (!isS3Url(location) && !isMemberUrl(location) && !(await needsCopy(location))) {
    assertPlaintextAllowed(location, identities);
    return work({ file: location, location });
  }
  const bytes = decrypted(read(location, options), location, identities);
  return withUnlinkedFile(bytes, (file) => work({ file, location }));
}

/** Atomically copies a backup to `file` with mode 0600, and does not decrypt it. */
export async function saveStoredBackup(
  location: string,
  file: string,
  options: StorageOptions & DaemonOption,
): Promise<void> {
  if (isPrefix(location))
    throw new InvalidValueError(`${location} is not one backup; name a file in it`);
  await writeStreamAtomic(file, read(location, options), 0o600);
}

async function* read(location: string, options: StorageOptions & DaemonOption): Bytes {
  const signal = options.signal ?? new AbortController().signal;
  const daemon = await daemonFor(location, options);
  if (daemon !== undefined) return yield* readThrough(daemon, location, signal);
  const s3 = isS3Url(location) ? parseS3Url(location) : undefined;
  const [parent, name] =
    s3 === undefined
      ? [path.dirname(location), path.basename(location)]
      : [s3UrlOf({ ...s3, key: '' }), s3.key];
  yield* (await storageAt(parent, options)).read(name, signal);
}

/** Whether a URL names a bucket, a member or a folder. */
function isPrefix(location: string): boolean {
  return /^(?:s3|member):\/\/(?:[^/]+|.+\/)$/i.test(location);
}

function notOneBackup(location: string): Error {
  return new InvalidValueError(
    `${location} is not one backup; name a file in it, or pass --latest to use the newest`,
  );
}

/** Whether the file is encrypted, or is a pipe, which can be read only once. */
async function needsCopy(file: string): Promise<boolean> {
  const status = await stat(file);
  if (status.isDirectory()) throw notOneBackup(file);
  // The verification explains what is wrong with anything else.
  if (!status.isFile()) return status.isFIFO();
  return encodingOf(await buffer(createReadStream(file, { end: HEAD_BYTES - 1 }))) !== 'plain';
}

/**
 * On Linux, the file has no name while it holds data, so not even a killed process leaves plaintext behind. macOS
 * cannot reopen such a file, because all readers of `/dev/fd/N` share one offset.
 */
async function withUnlinkedFile<T>(bytes: Bytes, work: (file: string) => Promise<T>): Promise<T> {
  const name = path.join(tmpdir(), `backup-${randomUUID()}`);
  const handle = await open(name, 'wx', 0o600);
  const isUnlinked = process.platform === 'linux';
  try {
    if (isUnlinked) await rm(name);
    try {
      for await (const chunk of bytes) await handle.writeFile(chunk);
    } catch (cause) {
      if (!isSystemError(cause, 'ENOSPC')) throw cause;
      const advice = 'set TMPDIR to a directory with more free space';
      throw new Error(`The backup does not fit into ${tmpdir()}; ${advice}`, { cause });
    }
    return await work(isUnlinked ? `/proc/self/fd/${handle.fd}` : name);
  } finally {
    await handle.close().finally(() => rm(name, { force: true }));
  }
}
