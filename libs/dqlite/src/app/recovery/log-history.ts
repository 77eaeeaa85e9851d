/**
 * Compares the Raft logs of stopped nodes across recoveries.
 *
 * A recovery appends a configuration entry that always has term 1. The last entry of a log therefore does not show how
 * recent its data is. Entries after that one can also reuse a term and an index that another node has for different
 * data, so equal positions no longer imply equal logs.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { comparePositions, type LogPosition } from '../../native/last-entry.js';
import { rejectLaterFormat } from '../../native/log-check/later-format.js';
import {
  listRaftFiles,
  readSegmentFile,
  segmentsOf,
  snapshotsOf,
} from '../../native/raft-files.js';
import { entriesOf, type SegmentEntry } from '../../native/segment.js';

/** The position of a log without entries, which is older than every other position. */
const EMPTY: LogPosition = { term: 0n, index: 0n };
/** A running node renames and deletes segments, so a file can disappear after it was listed. */
const READ_ATTEMPTS = 5;

/**
 * A configuration entry with term 1. A recovery writes such an entry, and so does a membership change in the first
 * term. The files do not distinguish the two, and the comparison does not need to.
 */
export interface RecoveryPoint {
  readonly index: bigint;
  /** SHA-256 of the configuration, which distinguishes two recoveries at the same index. */
  readonly digest: string;
  /** The position of the log before this entry. */
  readonly before: LogPosition;
}

/** The facts about a log that {@link hasEntriesMissingFrom} needs. */
export interface LogHistory {
  /** The last entry that is not a recovery point. Term and index are 0 if there is none. */
  readonly position: LogPosition;
  /** In log order. */
  readonly recoveryPoints: readonly RecoveryPoint[];
  /** Entries up to this index are compacted or damaged, so recovery points among them may be missing. */
  readonly unknownThrough: bigint;
}

/** Reads the history from the Raft files in `directory`. Changes nothing, and ignores a torn write as libdqlite does. */
export async function readLogHistory(directory: string): Promise<LogHistory> {
  rejectLaterFormat(directory);
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await readOnce(directory);
    } catch (error) {
      const isMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT';
      if (!isMissing || attempt === READ_ATTEMPTS) throw error;
    }
  }
}

/**
 * Whether replacing `log` with `other` would discard entries that may have been acknowledged. If this is true in both
 * directions, the logs have diverged.
 */
export function hasEntriesMissingFrom(log: LogHistory, other: LogHistory): boolean {
  const ownFork = firstUnshared(log, other);
  if (ownFork !== undefined && log.position.index > ownFork.index) return true;
  // Ignore the entries that `other` appended after a separate recovery. They say nothing about those of `log`.
  const comparable = firstUnshared(other, log)?.before ?? other.position;
  return comparePositions(log.position, comparable) > 0;
}

/** The first recovery point of `log` that `other` is known not to have. */
function firstUnshared(log: LogHistory, other: LogHistory): RecoveryPoint | undefined {
  return log.recoveryPoints.find(
    ({ index, digest }) =>
      index > other.unknownThrough &&
      !other.recoveryPoints.some((point) => point.index === index && point.digest === digest),
  );
}

async function readOnce(directory: string): Promise<LogHistory> {
  const names = await listRaftFiles(directory);
  const snapshots = snapshotsOf(names).map(({ term, index }) => ({ term, index }));
  const snapshot = snapshots.reduce(newerOf, EMPTY);
  const segments = segmentsOf(names);
  const history = new HistoryBuilder(snapshots);
  // Open segments continue after the last closed one or, if there is none, after the snapshot.
  let index = snapshot.index;
  for (const segment of segments) {
    if (segment.kind === 'closed') index = segment.first - 1n;
    for (const entry of entriesOf(await readSegmentFile(join(directory, segment.name)))) {
      index += 1n;
      history.add(index, entry);
    }
    if (segment.kind === 'closed' && index < segment.last) {
      index = segment.last;
      history.addDamaged(index);
    }
  }
  return history.finish();
}

/** Builds a history from the entries of a log, which must be added in order. */
class HistoryBuilder {
  readonly #points: RecoveryPoint[] = [];
  #position = EMPTY;
  /** False after a gap, until the next entry that is not a recovery point. */
  #isPositionKnown = false;
  #lastIndex = 0n;
  #unknownThrough = 0n;

  constructor(private readonly snapshots: readonly LogPosition[]) {}

  add(index: bigint, { term, isConfiguration, data }: SegmentEntry): void {
    // Skip a known entry, because an interrupted truncation leaves the same entries in two segments.
    if (index <= this.#lastIndex) return;
    if (index > this.#lastIndex + 1n) this.#skipTo(index - 1n);
    this.#lastIndex = index;
    if (term !== 1n || !isConfiguration) {
      this.#advance({ term, index });
    } else if (this.#isPositionKnown) {
      const digest = createHash('sha256').update(data).digest('hex');
      this.#points.push({ index, digest, before: this.#position });
    } else {
      this.#unknownThrough = index;
    }
  }

  /** The name of a damaged segment still gives its last index. The term is at least that of the entries before it. */
  addDamaged(lastIndex: bigint): void {
    if (lastIndex <= this.#lastIndex) return;
    const earlier = this.snapshots.filter(({ index }) => index <= lastIndex);
    const { term } = earlier.reduce(newerOf, this.#position);
    this.#position = newerOf(this.#position, { term, index: lastIndex });
    this.#skipTo(lastIndex);
  }

  finish(): LogHistory {
    const snapshot = this.snapshots.reduce(newerOf, EMPTY);
    if (snapshot.index > this.#lastIndex) this.#skipTo(snapshot.index);
    return {
      position: newerOf(this.#position, snapshot),
      recoveryPoints: this.#points,
      unknownThrough: this.#unknownThrough,
    };
  }

  #skipTo(lastIndex: bigint): void {
    this.#lastIndex = lastIndex;
    this.#unknownThrough = lastIndex;
    this.#isPositionKnown = false;
    const snapshot = this.snapshots.find(({ index }) => index === lastIndex);
    if (snapshot !== undefined) this.#advance(snapshot);
  }

  #advance(position: LogPosition): void {
    this.#position = newerOf(this.#position, position);
    this.#isPositionKnown = true;
  }
}

function newerOf(a: LogPosition, b: LogPosition): LogPosition {
  return comparePositions(a, b) >= 0 ? a : b;
}
