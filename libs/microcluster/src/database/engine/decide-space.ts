/** Decides from a file system's free space whether the database may still accept writes. */
import { MIN_FREE_INODES, type DiskSpace } from '@microcluster/dqlite/internal/file-system';

export type { DiskSpace };

/**
 * - `enough`: normal operation.
 * - `low`: this member rejects new writes, except deletes.
 * - `exhausted`: entries that the leader replicates might not fit, so this node must stop following.
 */
export type SpaceState = 'enough' | 'low' | 'exhausted';

/** The reserve is at most this share of the file system. Otherwise a small file system could never accept a write. */
const MAX_RESERVE_SHARE = 0.1;
/** Writes resume only when the free space exceeds the reserve by this factor, which prevents flapping. */
const HYSTERESIS = 1.25;
/** The share of the reserve that replicated writes may use. The rest is for writes in flight until the node stops. */
const REPLICATION_SHARE = 0.5;

/** The number of bytes to keep free, given the configured minimum. */
export function reserveOf({ size }: DiskSpace, minimumFreeBytes: number): number {
  return Math.min(minimumFreeBytes, Math.floor(size * MAX_RESERVE_SHARE));
}

/** The free space below which the state is `exhausted`. */
export function exhaustedBelow(space: DiskSpace, minimumFreeBytes: number): number {
  return Math.ceil(reserveOf(space, minimumFreeBytes) * (1 - REPLICATION_SHARE));
}

/** The free space with which every state becomes `enough`. */
export function enoughFrom(space: DiskSpace, minimumFreeBytes: number): number {
  return reserveOf(space, minimumFreeBytes) * HYSTERESIS;
}

/** Whether the member rejects writes whatever its free space is. */
export function isShortOfInodes({ freeInodes = Infinity }: DiskSpace): boolean {
  return freeInodes < MIN_FREE_INODES;
}

/** The state that follows `before` when the file system has `space`. */
export function decideSpace(
  before: SpaceState,
  space: DiskSpace,
  minimumFreeBytes: number,
): SpaceState {
  const reserve = reserveOf(space, minimumFreeBytes);
  const { freeInodes = Infinity } = space;
  if (space.free < exhaustedBelow(space, minimumFreeBytes)) return 'exhausted';
  if (freeInodes < MIN_FREE_INODES * (1 - REPLICATION_SHARE)) return 'exhausted';
  if (isShortOfInodes(space)) return before === 'enough' ? 'low' : before;
  if (before === 'enough') return space.free < reserve ? 'low' : 'enough';
  // Keep the previous state until the free space has passed the hysteresis.
  return space.free < enoughFrom(space, minimumFreeBytes) ? before : 'enough';
}
