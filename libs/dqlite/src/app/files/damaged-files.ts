/** Takes the Raft files of a damaged node out of use. */
import { readdir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { createDirectory, syncDirectory, writeFileAtomic } from '../../atomic-file.js';
import { readSpace } from '../../native/file-system.js';
import { DirectoryLock } from '../../native/index.js';
import { DAMAGE_MARKER, listRaftFiles, snapshotsOf } from '../../native/raft-files.js';
import { NODE_FILE_MODE } from './node-directory.js';

const COPY = /^damaged\.\d+$/;
/** A node keeps two snapshots and its log while it writes the next snapshot. */
const SNAPSHOTS_OF_ROOM = 4;

/** Keeps the node from starting again, even if its files pass all checks. `reason` follows the directory's path. */
export function markDamaged(directory: string, reason: string): Promise<void> {
  return writeFileAtomic(join(directory, DAMAGE_MARKER), reason, NODE_FILE_MODE);
}

/**
 * Moves a stopped node's Raft files into a subdirectory, which replaces that of any earlier repair. The leader must have
 * removed the node. Idempotent until `successor` starts.
 *
 * @param successor the ID of the node that will use the directory
 * @param keepsCopy `false` to delete the subdirectory, if the files are intact and the new node needs their space
 */
export async function setDamagedFilesAside(
  directory: string,
  successor: bigint,
  keepsCopy = true,
): Promise<void> {
  using _lock = DirectoryLock.acquire(directory);
  const copy = `damaged.${successor}`;
  for (const name of await readdir(directory)) {
    if (COPY.test(name) && name !== copy) await rm(join(directory, name), { recursive: true });
  }
  await createDirectory(join(directory, copy), 0o700);
  for (const name of await listRaftFiles(directory)) {
    await rename(join(directory, name), join(directory, copy, name));
  }
  await makeRoom(join(directory, copy));
  await syncDirectory(join(directory, copy));
  if (!keepsCopy) await rm(join(directory, copy), { recursive: true });
  await syncDirectory(directory);
}

/** Deletes the snapshots in the copy if the new node needs their space. */
async function makeRoom(copy: string): Promise<void> {
  const snapshots = snapshotsOf(await readdir(copy)).map(({ name }) => join(copy, name));
  const sizes = await Promise.all(snapshots.map(async (file) => (await stat(file)).size));
  if ((await readSpace(copy)).free >= SNAPSHOTS_OF_ROOM * Math.max(0, ...sizes)) return;
  for (const file of snapshots) await rm(file);
}
