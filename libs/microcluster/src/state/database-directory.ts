/**
 * The database directory may be a mount point or a symbolic link to another disk. In that case its contents are moved
 * and the directory stays: a mount point cannot be renamed, and moving a link does not move its target.
 */
import { lstat, mkdir, readdir, realpath, rename, symlink } from 'node:fs/promises';
import path from 'node:path';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { STATE_LAYOUT } from './layout.js';

/** Entries that belong to the file system, or that {@link moveDatabaseInto} created. */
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
 * Moves `directory` into `target`. If the database is on another disk, its contents move to a subdirectory on that disk
 * with the same name as `target`, and `target` gets a link to it. {@link isDatabaseFile} must therefore exclude the
 * name of `target`. Idempotent.
 *
 * @returns the new location of the contents
 */
export async function moveDatabaseInto(directory: string, target: string): Promise<string> {
  const moved = path.join(target, path.basename(directory));
  if (!(await lstat(directory)).isSymbolicLink()) {
    try {
      await rename(directory, moved);
      return moved;
    } catch (error) {
      // These codes mean a mount point, or a directory in a layer of a container image.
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
