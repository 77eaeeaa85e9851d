/** Decides from the disk space that the database needs whether it may grow (docs/internals/disk-space.md). Pure. */

const MIB = 2 ** 20;
/** The database counts as full this far before the limit, because the leader then rejects larger transactions. */
const INSERT_MARGIN_BYTES = 4 * MIB;
/** Updates rarely add data, and a job that deletes rows needs them, so they continue up to this multiple of the limit. */
const UPDATE_TOLERANCE = 1.1;
/** The share of the needed space that two snapshots and the log take. The rest is for one large write. */
const STORED_SHARE = 5 / 7;
/** A node allocates a whole segment at once. */
export const SEGMENT_BYTES = 8 * MIB;
/** A node preallocates three segments at its first write. */
export const OPEN_SEGMENT_BYTES = 3 * SEGMENT_BYTES;

/** What the leader reports, in bytes. */
export interface DiskUsage {
  /** The capacity that a member needs for the current data. */
  readonly needed: number;
  /** The capacity that a majority of the voters has, or `Infinity` if they report none. */
  readonly available: number;
}

export function isRejected(change: 'insert' | 'update', { needed, available }: DiskUsage): boolean {
  return change === 'insert'
    ? needed + INSERT_MARGIN_BYTES > available
    : needed > available * UPDATE_TOLERANCE;
}

/** The free space that a member whose Raft files have `fileBytes` needs in order to accept inserts. */
export function neededFree({ needed }: DiskUsage, fileBytes: number): number {
  return Math.max(0, needed + INSERT_MARGIN_BYTES - fileBytes);
}

/**
 * Whether a member would work again if it replaced its files with a new copy of the database.
 *
 * @param minimumFree the free space with which the member accepts writes
 */
export function newCopyFits({ needed }: DiskUsage, capacity: number, minimumFree: number): boolean {
  return capacity >= Math.max(needed, needed * STORED_SHARE + OPEN_SEGMENT_BYTES + minimumFree);
}
