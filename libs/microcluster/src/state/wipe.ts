/** Wipes a member's state: journals the intent, moves the member's files away, then deletes them. Other files stay. */
import { randomUUID } from 'node:crypto';
import { mkdir, readdir, rename, rm, rmdir } from 'node:fs/promises';
import path from 'node:path';
import { copyFileAtomic, syncDirectory } from '@microcluster/dqlite/internal/atomic-file';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { z } from 'zod';
import { isPresent } from './file-presence.js';
import { Journal } from './journal.js';
import {
  fileNameOf,
  scopeOf,
  SHARED_SUBDIRECTORIES,
  STATE_LAYOUT,
  type StateSubdirectory,
} from './layout.js';
import { moveDatabaseInto } from './database-directory.js';
import { textFormat } from './state-file.js';

const DATABASE = STATE_LAYOUT.database.name;
const BACKUPS = STATE_LAYOUT.automaticBackups.name;

/**
 * Holds the name of the directory that receives the state, or `''` if the state is to be deleted. The name is
 * restricted so that it can neither leave the state directory nor collide with one of the member's files.
 */
const journal = new Journal({
  entry: STATE_LAYOUT.wipeJournal,
  format: textFormat(z.string().regex(/^(?:removed\.[\w-]{1,64})?$/)),
  onCorrupt: {
    action: 'fail',
    reason:
      "it records an interrupted wipe, but not a valid destination for the state; move the member's files away " +
      'manually, then delete this file',
  },
});

/**
 * Removes a member's state. If the process crashes, {@link finishWipe} completes the wipe. Files that are written after
 * this function resolves are never affected.
 *
 * @param keepAs keeps the state in a subdirectory of `root` with this name instead of deleting it. The name must be
 * `removed.` followed by letters, digits, `-` and `_`.
 */
export async function wipeState(root: string, keepAs = ''): Promise<void> {
  await journal.run(root, keepAs, () => moveStateOut(root, keepAs));
  await deleteScratchDirectories(root);
}

/**
 * Completes an interrupted wipe, and deletes leftover scratch directories.
 *
 * @returns the scratch directories that cannot be deleted, such as one left by a killed command that ran as root
 */
export async function finishWipe(root: string): Promise<readonly string[]> {
  await journal.resume(root, (keepAs) => moveStateOut(root, keepAs));
  return deleteScratchDirectories(root);
}

/**
 * Runs `work` with a private scratch directory in `root`, and deletes the directory afterwards. After a crash, it is
 * deleted the next time the state directory is opened.
 *
 * @param name must be unique among the scratch directories in use
 */
export async function withScratchDirectory<T>(
  root: string,
  name: string,
  work: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = path.join(root, fileNameOf(STATE_LAYOUT.scratch, name));
  await mkdir(directory, { mode: STATE_LAYOUT.scratch.mode });
  try {
    return await work(directory);
  } finally {
    await rm(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Idempotent. */
async function moveStateOut(root: string, keepAs: string): Promise<void> {
  const destination = path.join(
    root,
    keepAs === '' ? fileNameOf(STATE_LAYOUT.scratch, randomUUID()) : keepAs,
  );
  await mkdir(destination, { mode: 0o700, recursive: true });
  for (const name of await memberFilesIn(root, '')) {
    if (name === DATABASE) await moveDatabaseInto(path.join(root, name), destination);
    else if (name === BACKUPS) await deleteBackups(path.join(root, name));
    else await moveAcrossMounts(path.join(root, name), path.join(destination, name));
  }
  for (const directory of SHARED_SUBDIRECTORIES) {
    const from = path.join(root, directory);
    // Keep the file names unchanged: a member's name may already be as long as the file system allows.
    const to = path.join(destination, directory);
    await mkdir(to, { mode: 0o700, recursive: true });
    for (const name of await memberFilesIn(root, directory)) {
      await moveAcrossMounts(path.join(from, name), path.join(to, name));
    }
    if (await isPresent(from)) await syncDirectory(from);
  }
  await syncDirectory(root);
}

/** They are never kept, because they would no longer expire or yield their space. A mount point or a link stays. */
async function deleteBackups(directory: string): Promise<void> {
  for (const name of await readdir(directory).catch(() => [])) {
    if (/^backup-.+\.mcb$|^\..+\.tmp$/.test(name))
      await rm(path.join(directory, name), { force: true });
  }
  await rmdir(directory).catch(() => undefined);
}

/** The error codes for a file that is a mount point, is on another file system, or is on a read-only one. */
const MOUNT_ERRORS = ['EXDEV', 'EBUSY', 'EROFS'];

/**
 * Moves a file, falling back to a copy if it is mounted, as certificates in containers often are. An original that
 * cannot be deleted is left in place, so that it does not prevent the daemon from starting.
 */
async function moveAcrossMounts(file: string, target: string): Promise<void> {
  const isMountError = (error: unknown) => MOUNT_ERRORS.some((code) => isSystemError(error, code));
  try {
    await rename(file, target);
  } catch (error) {
    if (!isMountError(error)) throw error;
    await copyFileAtomic(file, target);
    await rm(file, { recursive: true, force: true }).catch((failure: unknown) => {
      if (!isMountError(failure)) throw failure;
    });
  }
}

/** A directory that cannot be deleted must not keep the member offline. It is retried at the next start. */
async function deleteScratchDirectories(root: string): Promise<readonly string[]> {
  const undeleted: string[] = [];
  // If the database is on another disk, its part of the wiped state is inside the database directory.
  for (const directory of [path.join(root, DATABASE), root]) {
    if (!(await isPresent(directory))) continue;
    for (const name of await readdir(directory)) {
      if (!STATE_LAYOUT.scratch.pattern.test(name)) continue;
      const scratch = path.join(directory, name);
      await rm(scratch, { recursive: true, force: true, maxRetries: 3 }).catch(() =>
        undeleted.push(scratch),
      );
    }
  }
  return undeleted;
}

/** The names of the member's entries in one directory of the state directory `root`. */
async function memberFilesIn(root: string, directory: StateSubdirectory): Promise<string[]> {
  const location = path.join(root, directory);
  if (!(await isPresent(location))) return [];
  return (await readdir(location)).filter((name) => scopeOf(directory, name) === 'member');
}
