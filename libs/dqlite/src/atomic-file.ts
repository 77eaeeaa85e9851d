/**
 * Atomic, durable file writes: a crash leaves either the old content or the new content, and a completed write survives
 * a power failure. This is a separate entry point so that importing it does not load the database engine.
 */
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
import { isSystemError } from './errors/thrown.js';
import { currentDate } from './timers.js';

/**
 * Matches the temporary file of a write in progress. If a crash leaves one behind, it is safe to delete. The name omits
 * the target's name, which may already be as long as the file system allows. Earlier releases included it.
 */
const TEMPORARY_NAME = /^\.(?:.+\.)?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\.tmp$/;

/** A stream is written in blocks of this size, however small its chunks are. */
const WRITE_BLOCK_BYTES = 1024 * 1024;
/** A stream is flushed to disk each time this many bytes have been written. */
const SYNC_INTERVAL_BYTES = 16 * 1024 * 1024;

/** Disk errors. Node does not include the path in these when a write to an open file fails. */
const DISK_FAILURES = ['ENOSPC', 'EDQUOT', 'EIO', 'EFBIG'];

/** How FAT, CIFS and FUSE file systems reject a change of the mode, or the flush of a directory. */
const UNSUPPORTED = ['EPERM', 'EACCES', 'EINVAL', 'ENOSYS', 'ENOTSUP'];

/**
 * The file systems that a write accepts. `any` includes those whose mount options determine the modes, and those that
 * cannot flush a directory. Never use it for a member's state.
 */
export type FileSystems = 'posix' | 'any';

/**
 * Replaces `file` atomically and resolves once the new content is durable. It writes a temporary file, fsyncs it,
 * renames it over `file`, and fsyncs the directory.
 *
 * @param mode the file's permissions, regardless of the umask
 * @param owner the file's owner; applied only if this process runs as root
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

/**
 * Copies a regular file with its mode. A symbolic link is copied as a link, so it still follows a target that another
 * program renews. Other file types are skipped.
 */
export async function copyFileAtomic(source: string, target: string): Promise<void> {
  const status = await lstat(source);
  if (status.isSymbolicLink()) await cp(source, target, { verbatimSymlinks: true });
  else if (status.isFile()) {
    await writeFileAtomic(target, await readFile(source), status.mode & 0o777);
  }
}

/** Like {@link writeFileAtomic}, for content that is too large to hold in memory. */
export async function writeStreamAtomic(
  file: string,
  content: AsyncIterable<Uint8Array>,
  mode: number,
): Promise<void> {
  await replaceFile(file, mode, (handle) => writeAll(handle, content));
}

/**
 * Writes `content` to a temporary file next to `file`, so that the caller can verify it before calling {@link moveFile}.
 *
 * @returns the path of the temporary file, which {@link removeTemporaryFiles} recognizes
 */
export async function writeStreamToTemporary(
  file: string,
  content: AsyncIterable<Uint8Array>,
  mode: number,
  fileSystems: FileSystems = 'posix',
): Promise<string> {
  return writeTemporary(file, mode, (handle) => writeAll(handle, content), fileSystems);
}

/**
 * Writes each block while the next one is being read. Periodic flushes keep the backlog of dirty pages small, because a
 * large backlog would delay Raft's own fsyncs on the same disk.
 */
async function writeAll(handle: FileHandle, content: AsyncIterable<Uint8Array>): Promise<void> {
  let unsynced = 0;
  let syncing = Promise.resolve();
  let writing = Promise.resolve();
  for await (const block of inBlocks(content)) {
    await writing;
    // On a file handle, `writeFile` continues at the current position.
    writing = deferRejection(handle.writeFile(block));
    unsynced += block.byteLength;
    if (unsynced < SYNC_INTERVAL_BYTES) continue;
    unsynced = 0;
    await Promise.all([writing, syncing]);
    syncing = deferRejection(handle.datasync());
  }
  await Promise.all([writing, syncing]);
}

async function* inBlocks(
  content: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  let chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of content) {
    chunks.push(chunk);
    length += chunk.byteLength;
    if (length < WRITE_BLOCK_BYTES) continue;
    yield Buffer.concat(chunks);
    chunks = [];
    length = 0;
  }
  if (length > 0) yield Buffer.concat(chunks);
}

/** Prevents an unhandled rejection. The caller still gets the error when it awaits the promise. */
function deferRejection(work: Promise<void>): Promise<void> {
  work.catch(() => undefined);
  return work;
}

/** Renames a temporary file over `file`, durably. */
export async function moveFile(
  temporary: string,
  file: string,
  fileSystems: FileSystems = 'posix',
): Promise<void> {
  await rename(temporary, file);
  await ifSupported(fileSystems, syncDirectory(path.dirname(file)));
}

async function ifSupported(fileSystems: FileSystems, operation: Promise<void>): Promise<void> {
  try {
    await operation;
  } catch (error) {
    const isUnsupported = UNSUPPORTED.some((code) => isSystemError(error, code));
    if (fileSystems === 'posix' || !isUnsupported) throw error;
  }
}

async function replaceFile(
  file: string,
  mode: number,
  write: (handle: FileHandle) => Promise<void>,
): Promise<void> {
  const temporary = await writeTemporary(file, mode, write);
  try {
    await rename(temporary, file);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await syncDirectory(path.dirname(file));
}

async function writeTemporary(
  file: string,
  mode: number,
  write: (handle: FileHandle) => Promise<void>,
  fileSystems: FileSystems = 'posix',
): Promise<string> {
  const temporary = path.join(path.dirname(file), `.${randomUUID()}.tmp`);
  try {
    const handle = await open(temporary, 'wx', mode);
    try {
      // Set the mode again, because the umask may have cleared some bits.
      await ifSupported(fileSystems, handle.chmod(mode));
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

/** Adds the path to a disk error, in the format that Node uses when `open` fails. */
function withPath(error: unknown, file: string): unknown {
  const code = DISK_FAILURES.find((candidate) => isSystemError(error, candidate));
  if (code === undefined || !(error instanceof Error) || 'path' in error) return error;
  return Object.assign(new Error(`${error.message} '${file}'`, { cause: error }), {
    code,
    path: file,
  });
}

/**
 * Removes the temporary files that interrupted writes left in `directory`.
 *
 * @param minimumAgeMs keeps files modified more recently than this; set it if other processes write to the directory
 */
export async function removeTemporaryFiles(directory: string, minimumAgeMs = 0): Promise<void> {
  for (const name of await readdir(directory)) {
    if (!TEMPORARY_NAME.test(name)) continue;
    const file = path.join(directory, name);
    const status = minimumAgeMs === 0 ? undefined : await stat(file).catch(() => undefined);
    if (currentDate().getTime() - (status?.mtimeMs ?? 0) > minimumAgeMs)
      await rm(file, { force: true });
  }
}

/** Removes a file durably. A missing file is not an error. */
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

/** Creates a directory and its parents. An existing directory keeps its mode (protocol.md, "State directory"). */
export async function createDirectory(
  directory: string,
  mode: number,
  fileSystems: FileSystems = 'posix',
): Promise<void> {
  const created = await mkdir(directory, { recursive: true, mode });
  if (created === undefined) return;
  const handle = await open(directory, 'r');
  try {
    await ifSupported(fileSystems, handle.chmod(mode));
    await ifSupported(fileSystems, handle.sync());
  } finally {
    await handle.close();
  }
  await ifSupported(fileSystems, syncDirectory(path.dirname(directory)));
}
