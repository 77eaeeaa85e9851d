/**
 * The database directory may be on a disk of its own, by a link or a mount. It stays then, and what is in it is moved: a
 * mount cannot be renamed, and a copy or a deletion of a link is none of what it leads to.
 */
import { lstat, mkdir, readdir, realpath, rename, symlink } from 'node:fs/promises';
import path from 'node:path';
import { isSystemError } from '../errors/system-error.js';
import { STATE_LAYOUT } from './layout.js';

/** What is not the database's: what file systems keep for themselves, and what {@link moveDatabaseInto} has made. */
const FOREIGN_ENTRIES = [
  /^lost\+found$/,
  STATE_LAYOUT.scratch.pattern,
  STATE_LAYOUT.removedState.pattern,
];

/** Whether an entry of a database directory is part of the database. */
export function isDatabaseFile(name: string): boolean {
  return !FOREIGN_ENTRIES.some((pattern) => pattern.test(name));
}

/**
 * Moves `directory` into the directory `target`, which is named so that {@link isDatabaseFile} knows it. Where it is on
 * another disk, its contents go into a directory of the same name there, to which a link is left. Can be repeated.
 *
 * @returns where the contents are
 */
export async function moveDatabaseInto(directory: string, target: string): Promise<string> {
  const moved = path.join(target, path.basename(directory));
  if (!(await lstat(directory)).isSymbolicLink()) {
    try {
      await rename(directory, moved);
      return moved;
    } catch (error) {
      // A mount, or a part of a container's image.
      if (!isSystemError(error, 'EBUSY') && !isSystemError(error, 'EXDEV')) throw error;
    }
  }
  const inside = path.join(await realpath(directory), path.basename(target));
  await mkdir(inside, { recursive: true, mode: 0o700 });
  for (const name of (await readdir(directory)).filter(isDatabaseFile)) {
    await rename(path.join(directory, name), path.join(inside, name));
  }
  await symlink(inside, moved).catch((error: unknown) => {
    if (!isSystemError(error, 'EEXIST')) throw error;
  });
  return inside;
}
