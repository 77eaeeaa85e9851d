/**
 * Derives a node's snapshot interval, and the length of the log that it keeps, from the size of its data at startup.
 * The pinned engine applies the same limits itself while it runs (`snapshot-policy.c`).
 */
import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { segmentsOf, snapshotsOf } from './raft-files.js';

/** Measured in log entries, the only unit that libdqlite supports. It can be set only when a node starts. */
export interface SnapshotInterval {
  /** Entries between two snapshots. */
  readonly threshold: number;
  /** Entries kept after a snapshot. libdqlite requires at least `threshold`. */
  readonly trailing: number;
}

const MIB = 1024 * 1024;
/**
 * A snapshot writes the whole database, and the log between two snapshots is held in memory once or twice. At a ratio
 * of one quarter, snapshots write four extra bytes for each byte of log, and the log uses at most half as much memory
 * as the database.
 */
const LOG_TO_DATABASE_RATIO = 1 / 4;
const MIN_LOG_BYTES = 16 * MIB;
const MAX_LOG_BYTES = 512 * MIB;
/** The entry size for a small row with an index. */
const TYPICAL_ENTRY_BYTES = 12 * 1024;
const MIN_ENTRIES = 64;
const MAX_ENTRIES = 64 * 1024;
/**
 * All nodes have the same log. With equal intervals they would all write snapshots at once, and no quorum would have a
 * free disk. Each node therefore lengthens its interval by a different amount, up to this fraction.
 */
const SPREAD = 1 / 2;

/** @param database the size of the last snapshot, in bytes @param entry the size of a typical entry, in bytes */
function decideSnapshots(database: number, entry: number, id: bigint): SnapshotInterval {
  const log = Math.min(Math.max(database * LOG_TO_DATABASE_RATIO, MIN_LOG_BYTES), MAX_LOG_BYTES);
  const entries = Math.min(Math.max(log / entry, MIN_ENTRIES), MAX_ENTRIES);
  const threshold = Math.round(entries * intervalScale(id));
  return { threshold, trailing: threshold };
}

/** The factor by which a node lengthens its interval. Different ids usually give well separated factors. */
export function intervalScale(id: bigint): number {
  return 1 + (SPREAD * Number(BigInt.asUintN(32, id ^ (id >> 32n)))) / 2 ** 32;
}

/** Computes the interval for the data in the directory of a stopped node. @param id the node's id */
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

/** The median ignores a single huge transaction, such as a restore, which says nothing about later ones. */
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
