/** Writing a file so that a crash at any moment leaves either the old content or the new one. */
import { randomUUID } from 'node:crypto';
import {
  cp,
  lstat,
  mkdir,
  open,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  type FileHandle,
} from 'node:fs/promises';
import path from 'node:path';
import { currentDate } from '@microcluster/dqlite/timers';
import { isSystemError } from '../errors/system-error.js';

/**
 * The name of a file that is being written; one that a crash left over means nothing. It does not contain
 * the file's own name, which may be as long as the file system allows; names of older releases do.
 */
const TEMPORARY_NAME = /^\.(?:.+\.)?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\.tmp$/;

/** Long content is written in pieces of this size, however small those are in which it comes. */
const WRITTEN_BYTES = 1024 * 1024;
/** It goes to the disk in pieces of this size. */
const SYNCED_BYTES = 16 * 1024 * 1024;

/** Failures of a disk. The system names no file where one that is open cannot be written. */
const DISK_FAILURES = ['ENOSPC', 'EDQUOT', 'EIO', 'EFBIG'];

/**
 * Replaces `file` as a whole and returns when the new content is on the disk: temporary file, fsync, rename,
 * fsync of the directory.
 *
 * @param mode permissions of the file, whatever the umask
 * @param owner whom the file is to belong to where this process is root's, which may give it away
 */
export async function writeFileAtomic(
  file: string,
  content: string | Uint8Array,
  mode: number,
  owner?: { readonly uid: number; readonly gid: number },
): Promise<void> {
  await replaceFile(file, mode, async (handle) => {
    if (owner !== undefined && process.geteuid?.() === 0) await handle.chown(owner.uid, owner.gid);
    await handle.writeFile(content);
  });
}

/** Copies a file as it is; a link stays one, so that whoever renews what it leads to is still followed. Others are left out. */
export async function copyFileAtomic(source: string, target: string): Promise<void> {
  const status = await lstat(source);
  if (status.isSymbolicLink()) await cp(source, target, { verbatimSymlinks: true });
  else if (status.isFile()) {
    await writeFileAtomic(target, await readFile(source), status.mode & 0o777);
  }
}

/** As {@link writeFileAtomic}, with content that is too long to be held in memory. */
export async function writeStreamAtomic(
  file: string,
  content: AsyncIterable<Uint8Array>,
  mode: number,
): Promise<void> {
  await replaceFile(file, mode, (handle) => writeAll(handle, content));
}

/**
 * Writes content that has yet to be checked to a new file beside `file`, for {@link moveFile}.
 *
 * @returns the path of the new file; {@link removeTemporaryFiles} knows it
 */
export async function writeStreamAside(
  file: string,
  content: AsyncIterable<Uint8Array>,
  mode: number,
): Promise<string> {
  return writeAside(file, mode, (handle) => writeAll(handle, content));
}

/**
 * Each piece is written while the next one comes in. The disk begins as early, and is never far behind: others, such as
 * Raft, wait for it too.
 */
async function writeAll(handle: FileHandle, content: AsyncIterable<Uint8Array>): Promise<void> {
  let unsynced = 0;
  let syncing = Promise.resolve();
  let writing = Promise.resolve();
  for await (const piece of inPieces(content)) {
    await writing;
    // Each goes on where the one before ended.
    writing = metLater(handle.writeFile(piece));
    unsynced += piece.byteLength;
    if (unsynced < SYNCED_BYTES) continue;
    unsynced = 0;
    await Promise.all([writing, syncing]);
    syncing = metLater(handle.datasync());
  }
  await Promise.all([writing, syncing]);
}

async function* inPieces(
  content: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  let chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of content) {
    chunks.push(chunk);
    length += chunk.byteLength;
    if (length < WRITTEN_BYTES) continue;
    yield Buffer.concat(chunks);
    chunks = [];
    length = 0;
  }
  if (length > 0) yield Buffer.concat(chunks);
}

/** A failure is met when the promise is awaited. */
function metLater(work: Promise<void>): Promise<void> {
  work.catch(() => undefined);
  return work;
}

/** Puts a file that was written aside in the place of `file`. */
export async function moveFile(aside: string, file: string): Promise<void> {
  await rename(aside, file);
  await syncDirectory(path.dirname(file));
}

async function replaceFile(
  file: string,
  mode: number,
  write: (handle: FileHandle) => Promise<void>,
): Promise<void> {
  const temporary = await writeAside(file, mode, write);
  try {
    await rename(temporary, file);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await syncDirectory(path.dirname(file));
}

async function writeAside(
  file: string,
  mode: number,
  write: (handle: FileHandle) => Promise<void>,
): Promise<string> {
  const temporary = path.join(path.dirname(file), `.${randomUUID()}.tmp`);
  try {
    const handle = await open(temporary, 'wx', mode);
    try {
      // The umask may have taken bits away.
      await handle.chmod(mode);
      await write(handle);
      await handle.sync();
    } finally {
      await handle.close();
    }
    return temporary;
  } catch (error) {
    await rm(temporary, { force: true });
    throw withPath(error, file);
  }
}

/** The same error, as the system tells it of a file that it cannot open. */
function withPath(error: unknown, file: string): unknown {
  const code = DISK_FAILURES.find((one) => isSystemError(error, one));
  if (code === undefined || !(error instanceof Error) || 'path' in error) return error;
  return Object.assign(new Error(`${error.message} '${file}'`, { cause: error }), {
    code,
    path: file,
  });
}

/**
 * Removes what interrupted writes left in `directory`.
 *
 * @param restedMs where others write there too: how long nobody may have written to a file, milliseconds
 */
export async function removeTemporaryFiles(directory: string, restedMs = 0): Promise<void> {
  for (const name of await readdir(directory)) {
    if (!TEMPORARY_NAME.test(name)) continue;
    const file = path.join(directory, name);
    const status = restedMs === 0 ? undefined : await stat(file).catch(() => undefined);
    if (currentDate().getTime() - (status?.mtimeMs ?? 0) > restedMs)
      await rm(file, { force: true });
  }
}

/** Removes a file durably; one that does not exist is no error. */
export async function removeFileDurably(file: string): Promise<void> {
  await rm(file, { force: true });
  await syncDirectory(path.dirname(file));
}

/** Makes creations, renames and removals in `directory` survive a power failure. */
export async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Creates a directory with its parents; one that exists keeps its mode (protocol.md, "State directory"). */
export async function createDirectory(directory: string, mode: number): Promise<void> {
  const created = await mkdir(directory, { recursive: true, mode });
  if (created === undefined) return;
  const handle = await open(directory, 'r');
  try {
    await handle.chmod(mode);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await syncDirectory(path.dirname(directory));
}
