/** Forgetting a member's state: one decision on disk, then renames, then deletion; foreign files stay. */
import { randomUUID } from 'node:crypto';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import {
  copyFileAtomic,
  removeFileDurably,
  syncDirectory,
  writeFileAtomic,
} from '@microcluster/dqlite/atomic-file';
import { MicroclusterError } from '../errors/microcluster-error.js';
import { isSystemError } from '../errors/system-error.js';
import { isPresent, readIfPresent } from './file-presence.js';
import { moveAside } from './placed-directory.js';

/** While it exists, the state must go; whoever opens the directory next finishes the work. */
const DECISION = '.wipe';
const TRASH_PREFIX = '.wiped.';
const DATABASE = 'database';
/** How a directory is named in which state is kept; no file of a member is named so. */
const KEPT = /^removed\.[\w-]{1,64}$/;

/** What belongs to a member in its state directory. Backups of the database stay with the operator. */
export const OWNED_ENTRIES: readonly RegExp[] = [
  /^database$/,
  /^daemon\.yaml$/,
  /^(server|cluster)\.(crt|key|ca)$/,
  /^\.(server|cluster)\.pair$/,
  /^\.server\.(next|previous)$/,
  /^cluster\.(previous|announced)$/,
  /^ca\.crl$/,
  /^initialising\.json$/,
  /^exposed-keys\.json$/,
  /^backups\.mark$/,
  /^patch\.global\.sql(\.applying)?$/,
  /^recovery_db(\.tar\.gz|\.made-here|\.applied\.tar\.gz)?$/,
  /^recovering\.json$/,
];

/** What belongs to a member inside the directories that it shares with hand-made files. */
export const OWNED_IN_DIRECTORIES: Readonly<Record<string, readonly RegExp[]>> = {
  truststore: [/\.yaml$/, /^\.replace\.json$/],
  certificates: [/\.(crt|key|ca)$/, /^\..+\.pair$/, /^\.deliveries\.json$/],
};

/**
 * Removes a member's state. After a crash at any moment, {@link finishWipe} completes it; state written after
 * this function has resolved is safe.
 *
 * @param keepAs name of a directory in `root` where the state is kept instead of being deleted: `removed.`, and
 *   then letters, digits, `-` and `_`
 */
export async function wipeState(root: string, keepAs = ''): Promise<void> {
  await writeFileAtomic(path.join(root, DECISION), keepAs, 0o600);
  await moveAway(root, keepAs);
  await emptyTrash(root);
}

/**
 * Completes a wipe that a crash interrupted, and deletes what was moved away or lent.
 *
 * @returns the directories of these that cannot be deleted, as where root's command was killed in one
 */
export async function finishWipe(root: string): Promise<readonly string[]> {
  const keepAs = await readDecision(path.join(root, DECISION));
  if (keepAs !== undefined) await moveAway(root, keepAs);
  return emptyTrash(root);
}

/**
 * Where the state goes, `undefined` when it is to stay.
 *
 * @throws MicroclusterError `STATE_FILE_UNREADABLE` when the file names no place in the state directory
 */
async function readDecision(file: string): Promise<string | undefined> {
  const keepAs = await readIfPresent(file);
  if (keepAs === undefined || keepAs === '' || KEPT.test(keepAs)) return keepAs;
  const reason =
    'it says that the state is to be put aside, but not where to; move the state away by hand, and delete this file';
  throw new MicroclusterError('STATE_FILE_UNREADABLE', { file, reason });
}

/**
 * Lends `work` a private directory in `root` and deletes it afterwards; where a crash prevents that, the next
 * opening of the state directory does.
 *
 * @param name of its own among all that are lent at once
 */
export async function withTrash<T>(
  root: string,
  name: string,
  work: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = path.join(root, `${TRASH_PREFIX}${name}`);
  await mkdir(directory, { mode: 0o700 });
  try {
    return await work(directory);
  } finally {
    await rm(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** From here to the removal of the decision every step can be repeated. */
async function moveAway(root: string, keepAs: string): Promise<void> {
  const trash = path.join(root, keepAs === '' ? `${TRASH_PREFIX}${randomUUID()}` : keepAs);
  await mkdir(trash, { mode: 0o700, recursive: true });
  for (const name of await ownedIn(root, OWNED_ENTRIES)) {
    if (name === DATABASE) await moveAside(path.join(root, name), trash);
    else await moveFileAway(path.join(root, name), path.join(trash, name));
  }
  for (const [directory, patterns] of Object.entries(OWNED_IN_DIRECTORIES)) {
    const from = path.join(root, directory);
    // The names stay as they are: that of a member may be as long as the file system allows.
    const to = path.join(trash, directory);
    await mkdir(to, { mode: 0o700, recursive: true });
    for (const name of await ownedIn(from, patterns)) {
      await moveFileAway(path.join(from, name), path.join(to, name));
    }
    if (await isPresent(from)) await syncDirectory(from);
  }
  await syncDirectory(root);
  await removeFileDurably(path.join(root, DECISION));
}

/** What systems say of a file that is mounted, or on another disk, or on one that is read-only. */
const ELSEWHERE = ['EXDEV', 'EBUSY', 'EROFS'];

/**
 * Containers mount certificates, or a directory of them. What can be deleted there is; the rest belongs to whoever mounts it,
 * and is no reason for the daemon not to start again.
 */
async function moveFileAway(file: string, target: string): Promise<void> {
  const isElsewhere = (error: unknown) => ELSEWHERE.some((code) => isSystemError(error, code));
  try {
    await rename(file, target);
  } catch (error) {
    if (!isElsewhere(error)) throw error;
    await copyFileAtomic(file, target);
    await rm(file, { recursive: true, force: true }).catch((failure: unknown) => {
      if (!isElsewhere(failure)) throw failure;
    });
  }
}

/** What cannot be deleted now is tried again at the next opening: it is no reason for a member to stay down. */
async function emptyTrash(root: string): Promise<readonly string[]> {
  const left: string[] = [];
  // One whose database is on another disk has a part of it there.
  for (const directory of [path.join(root, DATABASE), root]) {
    if (!(await isPresent(directory))) continue;
    for (const name of await readdir(directory)) {
      if (!name.startsWith(TRASH_PREFIX)) continue;
      const trash = path.join(directory, name);
      await rm(trash, { recursive: true, force: true, maxRetries: 3 }).catch(() =>
        left.push(trash),
      );
    }
  }
  return left;
}

async function ownedIn(directory: string, patterns: readonly RegExp[]): Promise<string[]> {
  if (!(await isPresent(directory))) return [];
  const names = await readdir(directory);
  return names.filter(
    (name) => name !== DECISION && patterns.some((pattern) => pattern.test(name)),
  );
}
