/** Creates and unpacks a recovery's archives: the operator's backup, and the data that the other members load. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, mkdir, readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { syncDirectory, writeStreamAtomic } from '@microcluster/dqlite/internal/atomic-file';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { fileNameOf, STATE_LAYOUT } from '../../state/layout.js';
import { isDatabaseFile } from '../../state/database-directory.js';
import { decideEntry, isArchived, ARCHIVED_METADATA_FILES } from './archive-entries.js';

const PRIVATE_FILE = 0o600;
const GZIP_MAGIC = Buffer.from([0x1f, 0x8b]);
/** A preallocated Raft segment is mostly zeros, so it compresses beyond the default limit of 1,000. gzip's own is 1,032. */
const READ_OPTIONS = { strict: true, maxDecompressionRatio: 1100 };

/** Every daemon imports this file, but few ever see a recovery. */
const loadTar = () => import('tar');

/** The file name of a backup taken at `time`, in local time, such as `db_backup.2026-01-31T235959Z.tar.gz`. */
export function backupName(time: Date): string {
  const two = (value: number) => String(Math.trunc(value)).padStart(2, '0');
  const offset = -time.getTimezoneOffset();
  const zone =
    offset === 0
      ? 'Z'
      : `${offset < 0 ? '-' : '+'}${two(Math.abs(offset) / 60)}${two(Math.abs(offset) % 60)}`;
  const date = `${time.getFullYear()}-${two(time.getMonth() + 1)}-${two(time.getDate())}`;
  const clock = `${two(time.getHours())}${two(time.getMinutes())}${two(time.getSeconds())}`;
  return fileNameOf(STATE_LAYOUT.recoveryBackup, `${date}T${clock}${zone}`);
}

/** The entries that a recovery changes. Restoring them returns the member to its previous state. */
const BACKED_UP_ENTRIES = ['daemon.yaml', 'database', 'truststore'];

/**
 * Archives the entries that a recovery changes.
 *
 * @returns the archive's path
 */
export async function backUpDatabase(stateDir: string, now: Date): Promise<string> {
  const file = path.join(stateDir, backupName(now));
  const present = await readdir(stateDir);
  const names = BACKED_UP_ENTRIES.filter((name) => present.includes(name));
  const tar = await loadTar();
  const archive = tar.create(
    {
      gzip: true,
      cwd: stateDir,
      strict: true,
      // Follow links, because the database directory may be a link to another disk.
      follow: true,
      filter: (entry) => isDatabaseFile(path.basename(entry)),
    },
    names,
  );
  await writeStreamAtomic(file, Readable.from(archive), PRIVATE_FILE);
  return file;
}

/** Packs the database files that the other members need. This member's identity is left out. */
export async function packDatabase(databasePath: string, file: string): Promise<void> {
  const names = (await readdir(databasePath))
    .filter(isArchived)
    .filter((name) => !name.startsWith('tmp-'))
    .toSorted();
  const tar = await loadTar();
  const archive = tar.create({ gzip: true, cwd: databasePath, strict: true }, names);
  await writeStreamAtomic(file, Readable.from(archive), PRIVATE_FILE);
}

/**
 * Unpacks a recovery archive into `directory`, replacing it, and resolves once the files are durable.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` if the archive is corrupt or has a forbidden entry; `directory` is
 * removed in that case
 */
export async function unpackDatabase(file: string, directory: string): Promise<void> {
  const tar = await loadTar();
  await rm(directory, { recursive: true, force: true });
  try {
    await validateEntries(file);
    await mkdir(directory, { mode: 0o700 });
    await tar.extract({
      ...READ_OPTIONS,
      file,
      cwd: directory,
      preserveOwner: false,
      noMtime: true,
      fmode: PRIVATE_FILE,
      filter: (_path, entry) => decideEntry(entry).kind === 'keep',
    });
    for (const name of await readdir(directory)) await syncFile(path.join(directory, name));
    await syncDirectory(directory);
  } catch (cause) {
    await rm(directory, { recursive: true, force: true });
    if (cause instanceof MicroclusterError) throw cause;
    throw unreadable(file, `it is not a complete tar archive (${errorMessage(cause)})`, cause);
  }
}

/** Checks the whole archive before anything is extracted. */
async function validateEntries(file: string): Promise<void> {
  await verifyChecksum(file);
  const tar = await loadTar();
  const problems: string[] = [];
  const names = new Set<string>();
  await tar.list({
    ...READ_OPTIONS,
    file,
    onEntry: (entry) => {
      const decision = decideEntry(entry);
      if (decision.kind === 'reject') problems.push(decision.reason);
      if (decision.kind !== 'keep') return;
      if (names.has(decision.name)) problems.push(`it contains "${decision.name}" twice`);
      names.add(decision.name);
    },
  });
  const [reason] = problems;
  if (reason !== undefined) throw unreadable(file, reason);
  for (const name of ARCHIVED_METADATA_FILES) {
    if (!names.has(name)) throw unreadable(file, `it does not contain ${name}`);
  }
}

/** `tar` stops at the last entry, and so may never reach gzip's checksum. An archive that a browser has decompressed has none. */
async function verifyChecksum(file: string): Promise<void> {
  const magic = await buffer(createReadStream(file, { end: GZIP_MAGIC.length - 1 }));
  if (!magic.equals(GZIP_MAGIC)) return;
  await pipeline(createReadStream(file), createGunzip(), new PassThrough().resume());
}

/**
 * Identifies an archive by its files, so repacking or decompressing it does not change the digest.
 *
 * @returns the lower-case hex SHA-256, or `''` if the archive is unreadable; loading it then reports the error
 */
export async function digestOfContents(file: string): Promise<string> {
  const tar = await loadTar();
  const files: string[] = [];
  try {
    await tar.list({
      ...READ_OPTIONS,
      file,
      onEntry: async (entry) => {
        const decision = decideEntry(entry);
        // Earlier releases skip the record of lost members, and their stored digest must still match.
        if (decision.kind !== 'keep' || decision.name === STATE_LAYOUT.lostMembers.name) return;
        const hash = createHash('sha256');
        for await (const chunk of entry.body) hash.update(chunk);
        files.push(`${decision.name} ${hash.digest('hex')}\n`);
      },
    });
  } catch {
    return '';
  }
  return createHash('sha256').update(files.toSorted().join('')).digest('hex');
}

/** Makes a database file private and durable. */
export async function syncFile(file: string): Promise<void> {
  const handle = await open(file, 'r+');
  try {
    await handle.chmod(PRIVATE_FILE);
    await handle.sync();
  } finally {
    await handle.close();
  }
}

function unreadable(file: string, why: string, cause?: unknown): MicroclusterError {
  const reason = `${why}; copy it again from the recovered member`;
  return new MicroclusterError('STATE_FILE_UNREADABLE', { file, reason }, { cause });
}
