/** Decides how often a node writes a snapshot, and how much of its log it keeps, from the size of its data. */
import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { segmentsOf, snapshotsOf } from './raft-files.js';

/** In entries of the log, the only measure that libdqlite has, and only when a node starts. */
export interface SnapshotInterval {
  /** Entries between two snapshots. */
  readonly threshold: number;
  /** Entries kept after one; not less, says libdqlite. */
  readonly trailing: number;
}

const MIB = 1024 * 1024;
/**
 * A snapshot writes the whole database, and the log between two of them is in memory once or twice. With a quarter of the
 * database, a write costs four times its own bytes more, and the log takes half of the database's memory at most.
 */
const LOG_TO_DATABASE_RATIO = 1 / 4;
const MIN_LOG_BYTES = 16 * MIB;
const MAX_LOG_BYTES = 512 * MIB;
/** Of a small row with an index. */
const TYPICAL_ENTRY_BYTES = 12 * 1024;
const MIN_ENTRIES = 64;
const MAX_ENTRIES = 64 * 1024;
/**
 * All nodes have the same log. With the same interval all would write their snapshots in the same moment, and no majority
 * would be left whose disks are free for it: so each has an interval of its own, which is this part longer at most.
 */
const SPREAD = 1 / 2;

/** @param database bytes of the last snapshot @param entry bytes of a usual entry */
function decideSnapshots(database: number, entry: number, id: bigint): SnapshotInterval {
  const log = Math.min(Math.max(database * LOG_TO_DATABASE_RATIO, MIN_LOG_BYTES), MAX_LOG_BYTES);
  const entries = Math.min(Math.max(log / entry, MIN_ENTRIES), MAX_ENTRIES);
  const threshold = Math.round(entries * (1 + SPREAD * jitterOf(id)));
  return { threshold, trailing: threshold };
}

/** From 0 to 1, and far apart for most identifiers. */
function jitterOf(id: bigint): number {
  return Number(BigInt.asUintN(32, id ^ (id >> 32n))) / 2 ** 32;
}

/** What suits the data in the directory of a node that does not run. @param id its own */
export function snapshotsFor(directory: string, id: bigint): SnapshotInterval {
  const names = readdirSync(directory);
  const sizeOf = (name: string) => statSync(path.join(directory, name)).size;
  const database = Math.max(0, ...snapshotsOf(names).map(({ name }) => sizeOf(name)));
  const segments = segmentsOf(names).flatMap((segment) => {
    if (segment.kind === 'open') return [];
    const entries = Number(segment.last - segment.first) + 1;
    return [{ entries, entry: sizeOf(segment.name) / entries }];
  });
  return decideSnapshots(database, medianEntryBytes(segments), id);
}

/** The median: one transaction that writes everything, as a restore does, says nothing about those after it. */
function medianEntryBytes(
  segments: readonly { readonly entries: number; readonly entry: number }[],
): number {
  let left = segments.reduce((sum, { entries }) => sum + entries, 0) / 2;
  for (const { entries, entry } of [...segments].sort((a, b) => a.entry - b.entry)) {
    left -= entries;
    if (left <= 0) return entry;
  }
  return TYPICAL_ENTRY_BYTES;
}
