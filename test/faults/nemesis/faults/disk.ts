/** Fills a member's disk, and frees the space again. */
import { open, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from '../../cluster/command.js';
import type { Member } from '../../cluster/member.js';
import { take, type Fault, type Heal } from '../fault.js';

const BLOCK = Buffer.alloc(256 * 1024);
const FILLER = 'filler';
/** More data than Raft has preallocated, so that the member must allocate space. */
const BALLAST = { writes: 120, bytes: 256 * 1024 };

export const FULL_DISK: Fault = {
  name: 'full-disk',
  concerns: 'members',
  isPossible: (cluster) => cluster.members.some((member) => cluster.hasOwnDisk(member)),
  async begin(context) {
    const { cluster } = context;
    const victim = take(
      context,
      cluster.members.filter((member) => cluster.hasOwnDisk(member)),
    );
    const heal = await fillDisk(victim);
    await useUpWhatIsAllocated(cluster.serving.filter((member) => member !== victim));
    return heal;
  },
};

/** Fills the member's disk completely, and returns a function that frees the space. */
export async function fillDisk({ daemon }: Member): Promise<Heal> {
  const filler = join(daemon.stateDir, FILLER);
  // Allocate most of the space without writing it, because a faulty disk is slow.
  const { bavail, bsize } = await statfs(daemon.stateDir);
  await run(['fallocate', '--length', String(Math.ceil(bavail * 0.9) * bsize), filler]);
  await fill(filler);
  return () => rm(filler, { force: true });
}

/** Writes until the preallocated space is used up or a write fails. */
async function useUpWhatIsAllocated(others: readonly Member[]): Promise<void> {
  const [via] = others;
  try {
    for (let write = 0; write < BALLAST.writes; write += 1) {
      await via?.request('POST', '/1.0/workload/ballast', { bytes: BALLAST.bytes });
    }
  } catch {
    return; // the fault is in effect
  }
}

/** Writes until there is no space left, to the last byte. */
async function fill(path: string): Promise<void> {
  const file = await open(path, 'a');
  try {
    for (let size = BLOCK.length; size > 0;) {
      try {
        const { bytesWritten } = await file.write(BLOCK, 0, size);
        if (bytesWritten < size) size = bytesWritten;
      } catch (error) {
        if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error;
        size = Math.floor(size / 2);
      }
    }
  } finally {
    await file.close();
  }
}
