/** Finds room for a temporary database, also when the member's own disk is full. */
import { access, constants } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { isInMemory } from '@microcluster/dqlite/internal/file-system';
import { enoughFrom } from './decide-space.js';
import { processMemory } from './process-memory.js';
import { readSpace } from './space-guard.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';

const MIB = 2 ** 20;
/** Even an empty node preallocates log segments. */
export const NODE_BYTES = 32 * MIB;
/** A copy in memory must not get the database process killed. */
const MEMORY_SHARE = 0.75;

export interface TemporarySpace {
  /** The preferred location. */
  readonly stateDir: string;
  /** Where backups are stored, if that is known. */
  readonly backupDir?: string | undefined;
  /** The space that must stay free on each file system. */
  readonly minimumFreeBytes: number;
  /** A stricter limit for a directory, in bytes. */
  readonly limitIn?: ((directory: string) => Promise<number>) | undefined;
}

/**
 * Returns the first directory that has room for `bytes`.
 *
 * @param subject what needs the room, for the error
 * @throws MicroclusterError `FAILED` if none has
 */
export async function findTemporarySpace(
  { stateDir, backupDir, minimumFreeBytes, limitIn }: TemporarySpace,
  bytes: number,
  subject = 'The backup',
): Promise<string> {
  const directories = new Set([stateDir, backupDir ?? stateDir, tmpdir(), '/dev/shm']);
  let largest = 0;
  for (const directory of directories) {
    const limit = (await limitIn?.(directory).catch(() => 0)) ?? Infinity;
    const usable = Math.min(limit, await usableBytes(directory, minimumFreeBytes).catch(() => 0));
    if (usable >= bytes) return directory;
    largest = Math.max(largest, usable);
  }
  const reason =
    `${subject} needs ${Math.ceil(bytes / MIB)} MiB of temporary space in ${[...directories].join(' or ')}, but only ` +
    `${Math.floor(largest / MIB)} MiB is available; free some disk space, or set TMPDIR to a directory on another disk`;
  throw new MicroclusterError('FAILED', { reason });
}

async function usableBytes(directory: string, minimumFreeBytes: number): Promise<number> {
  await access(directory, constants.W_OK);
  const disk = await readSpace(directory);
  const usable = disk.free - enoughFrom(disk, minimumFreeBytes);
  if (!(await isInMemory(directory))) return usable;
  return Math.min(usable, (await processMemory(process.pid)).available * MEMORY_SHARE);
}
