/** Forgetting a member's state: one decision on disk, then renames, then deletion; foreign files stay. */
import { randomUUID } from 'node:crypto';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { copyFileAtomic, syncDirectory } from '@microcluster/dqlite/internal/atomic-file';
import { z } from 'zod';
import { isSystemError } from '../errors/system-error.js';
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
      'it says that the state is to be put aside, but not where to; move the state away by hand, and delete this file',
  },
});

/**
 * Removes a member's state. After a crash at any moment, {@link finishWipe} completes it; state written after
 * this function has resolved is safe.
 *
 * @param keepAs name of a directory in `root` where the state is kept instead of being deleted: `removed.`, and
 *   then letters, digits, `-` and `_`
 */
export async function wipeState(root: string, keepAs = ''): Promise<void> {
  await journal.run(root, keepAs, () => moveStateOut(root, keepAs));
  await deleteScratchDirectories(root);
}

/**
 * Completes a wipe that a crash interrupted, and deletes what was moved away or lent.
 *
 * @returns the directories of these that cannot be deleted, as where root's command was killed in one
 */
export async function finishWipe(root: string): Promise<readonly string[]> {
  await journal.resume(root, (keepAs) => moveStateOut(root, keepAs));
  return deleteScratchDirectories(root);
}

/**
 * Lends `work` a private directory in `root` and deletes it afterwards; where a crash prevents that, the next
 * opening of the state directory does.
 *
 * @param name of its own among all that are lent at once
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

/** From here to the removal of the decision every step can be repeated. */
async function moveStateOut(root: string, keepAs: string): Promise<void> {
  const trash = path.join(
    root,
    keepAs === '' ? fileNameOf(STATE_LAYOUT.scratch, randomUUID()) : keepAs,
  );
  await mkdir(trash, { mode: 0o700, recursive: true });
  for (const name of await memberFilesIn(root, '')) {
    if (name === DATABASE) await moveDatabaseInto(path.join(root, name), trash);
    else await moveAcrossMounts(path.join(root, name), path.join(trash, name));
  }
  for (const directory of SHARED_SUBDIRECTORIES) {
    const from = path.join(root, directory);
    // The names stay as they are: that of a member may be as long as the file system allows.
    const to = path.join(trash, directory);
    await mkdir(to, { mode: 0o700, recursive: true });
    for (const name of await memberFilesIn(root, directory)) {
      await moveAcrossMounts(path.join(from, name), path.join(to, name));
    }
    if (await isPresent(from)) await syncDirectory(from);
  }
  await syncDirectory(root);
}

/** What systems say of a file that is mounted, or on another disk, or on one that is read-only. */
const MOUNT_ERRORS = ['EXDEV', 'EBUSY', 'EROFS'];

/**
 * Containers mount certificates, or a directory of them. What can be deleted there is; the rest belongs to whoever mounts it,
 * and is no reason for the daemon not to start again.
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

/** What cannot be deleted now is tried again at the next opening: it is no reason for a member to stay down. */
async function deleteScratchDirectories(root: string): Promise<readonly string[]> {
  const undeleted: string[] = [];
  // One whose database is on another disk has a part of it there.
  for (const directory of [path.join(root, DATABASE), root]) {
    if (!(await isPresent(directory))) continue;
    for (const name of await readdir(directory)) {
      if (!STATE_LAYOUT.scratch.pattern.test(name)) continue;
      const trash = path.join(directory, name);
      await rm(trash, { recursive: true, force: true, maxRetries: 3 }).catch(() =>
        undeleted.push(trash),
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
