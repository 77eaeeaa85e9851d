/**
 * Decides which of a node's files form its log, and whether that log has everything that the node has acknowledged
 * (docs/internals/storage.md). Pure.
 *
 * libdqlite guesses instead. It numbers an open segment from whichever file precedes it, and drops everything after a
 * broken batch. A file that is not part of the log is therefore deleted before libdqlite sees it. It is one of these:
 *
 * - A leftover of a crash: an empty open segment, the copy that a truncation was writing, or a log that the leader's
 *   snapshot has replaced.
 * - Damaged but redundant: a segment that the snapshot covers, or a snapshot that an older one and the log replace.
 * - At or before an overlap that the snapshot covers.
 * - At or after the damage. Only an operator may discard these, because they can hold acknowledged entries.
 */
import type { FileFault } from '../damage.js';
import { METADATA_FILES } from '../raft-files.js';
import { stampOf } from '../segment.js';
import type { StoredLog, StoredSegment } from './read-log.js';
import { LOST_VOTE } from './votes.js';

const BAD_SECTOR = 'the disk cannot read it';

type ClosedSegment = Extract<StoredSegment, { kind: 'closed' }>;

/** A segment with the indexes that it should hold. */
export type NumberedSegment = StoredSegment & {
  readonly first: bigint;
  readonly last: bigint;
  readonly fault: FileFault | undefined;
};

export interface LogPlan {
  /** Why the node must not start on these files, if it must not. */
  readonly damage: FileFault | undefined;
  /** The damaged snapshots and segments. Without `damage`, the log needs none of them. */
  readonly faults: readonly FileFault[];
  /** The segments whose intact entries form the log, oldest first. */
  readonly kept: readonly NumberedSegment[];
  /** The other segments, newest first, and the damaged snapshots. */
  readonly discarded: readonly string[];
  /** The last entry of that log. */
  readonly readableIndex: bigint;
  /** The last entry that the node is known to have stored. */
  readonly storedIndex: bigint;
  readonly hasLostVote: boolean;
}

export function planLog(log: StoredLog): LogPlan {
  const snapshot = log.snapshots.find(({ fault }) => fault === undefined);
  const base = snapshot?.index ?? 0n;
  const { closed, overlap } = closedSegments(log, base);
  const segments = [...closed, ...openSegments(log, closed.at(-1)?.last)];
  const covered = closed.filter(({ last }) => last <= base);
  const { needed, readableIndex, fault } = follow(
    base,
    snapshot?.term ?? 0n,
    segments.filter((segment) => !covered.includes(segment)),
  );
  const kept = [...intactBefore(needed[0]?.first ?? base + 1n, covered), ...needed];
  const [newest] = log.snapshots;
  const storedIndex = highest(log.record?.index, newest?.index, segments.at(-1)?.last);
  const lostEnd =
    readableIndex < storedIndex ? missing(readableIndex, storedIndex, log) : undefined;
  const lostSnapshot = readableIndex < (newest?.index ?? 0n) ? newest?.fault : undefined;
  const lostVote = voteFault(log, storedIndex);
  const marked = log.marker === undefined ? undefined : { file: '', reason: log.marker };
  const damagedSnapshots = log.snapshots.filter((it) => it.fault !== undefined);
  return {
    damage: lostSnapshot ?? overlap ?? fault ?? lostEnd ?? lostVote ?? marked,
    faults: [...log.snapshots, ...segments].flatMap((file) => file.fault ?? []),
    kept,
    discarded: [
      ...log.segments
        .map(({ name }) => name)
        .filter((name) => !kept.some((segment) => segment.name === name))
        .toReversed(),
      ...damagedSnapshots.flatMap(({ name }) => [`${name}.meta`, name]),
    ],
    readableIndex,
    storedIndex,
    hasLostVote: lostVote !== undefined,
  };
}

/**
 * The closed segments, without the leftovers of an interrupted truncation or installation.
 *
 * Other builds and version 0.4 can skip a truncation, and then write segments that overlap with the stale ones. Neither
 * lengths nor terms tell which are stale, so an `overlap` is damage unless the snapshot at `base` is newer.
 */
function closedSegments(
  log: StoredLog,
  base: bigint,
): { closed: NumberedSegment[]; overlap: FileFault | undefined } {
  const [snapshot] = log.snapshots;
  const all = log.segments.filter((segment) => segment.kind === 'closed');
  // Both operations block all appends until they are complete.
  const mayBeInterrupted = !log.segments.some((it) => it.kind === 'open' && it.terms.length > 0);
  // A truncation writes a shorter copy before it deletes the original. The leader requests it again.
  const copy = all.find((it, at) => mayBeInterrupted && isPrefix(it, all[at + 1]));
  const originals = all.filter((it) => it !== copy);
  const { end = 0n, fault } = lastOverlap(originals) ?? {};
  const overlap = end < base ? undefined : fault;
  const segments: NumberedSegment[] = [];
  for (const segment of originals.filter(({ last }) => overlap !== undefined || last > end)) {
    const { name: file, first, last, terms } = segment;
    const expected = Number(last - first) + 1;
    const term = snapshot && terms[Number(snapshot.index - first)];
    if (snapshot !== undefined && term !== undefined && term !== snapshot.term) {
      // Raft discards a log that conflicts with the leader's snapshot.
      if (mayBeInterrupted && !overlap && term < snapshot.term) return { closed: [], overlap };
      const reason = `its entry ${snapshot.index} is not the one in ${snapshot.name}`;
      segments.push({ ...segment, terms: [], fault: { file, reason } });
    } else if (terms.length > expected) {
      const reason = `it holds ${terms.length} entries instead of ${expected}`;
      segments.push({ ...segment, terms: [], fault: { file, reason } });
    } else {
      const reason = `it holds only ${terms.length} readable entries of ${expected}`;
      segments.push({ ...segment, fault: terms.length < expected ? { file, reason } : undefined });
    }
  }
  return { closed: segments, overlap };
}

/**
 * Two logs that have the same term at an index are equal up to it (Raft's log matching property). Older builds write the
 * copy in place, so a crash can leave it without any entry.
 */
function isPrefix({ first, terms }: ClosedSegment, other: ClosedSegment | undefined): boolean {
  if (first !== other?.first) return false;
  return terms.length === 0 || terms.at(-1) === other.terms[terms.length - 1];
}

/** The last index that is in two segments. */
function lastOverlap(
  segments: readonly ClosedSegment[],
): { end: bigint; fault: FileFault } | undefined {
  let overlap: ReturnType<typeof lastOverlap>;
  let longest: ClosedSegment | undefined;
  for (const segment of segments) {
    if (longest !== undefined && segment.first <= longest.last) {
      const end = segment.last < longest.last ? segment.last : longest.last;
      const fault = { file: segment.name, reason: `it overlaps with ${longest.name}` };
      if (end > (overlap?.end ?? 0n)) overlap = { end, fault };
    }
    if (segment.last > (longest?.last ?? 0n)) longest = segment;
  }
  return overlap;
}

/** Numbers the open segments. The node closes all segments before it stores a snapshot, so they follow both. */
function openSegments(log: StoredLog, closedEnd: bigint | undefined): NumberedSegment[] {
  let first = highest(closedEnd, log.snapshots[0]?.index) + 1n;
  // Other builds write no stamps. Their segment is accepted if it can continue only the previous one.
  let needsStamp = log.record !== undefined || (closedEnd !== undefined && closedEnd + 1n < first);
  const segments: NumberedSegment[] = [];
  for (const segment of log.segments.filter(({ kind }) => kind === 'open')) {
    const isMisplaced = segment.terms.length > 0 && needsStamp && segment.stamp !== stampOf(first);
    const terms = isMisplaced ? [] : segment.terms;
    const next = first + BigInt(terms.length);
    const reason =
      (log.unreadable.has(segment.name) && BAD_SECTOR) ||
      (isMisplaced && `it does not continue the log, which ends at entry ${first - 1n}`) ||
      (segment.hasBadFormat && 'its header is corrupt') ||
      // A write begins only when the previous one is durable, so a power cut can tear only the last.
      (segment.laterStamps.has(stampOf(first)) && `its entry ${next} is corrupt`);
    const fault = reason === false ? undefined : { file: segment.name, reason };
    segments.push({ ...segment, terms, first, last: next - 1n, fault });
    needsStamp ||= segment.hasBrokenBatch;
    first = next;
  }
  return segments;
}

/** Follows the entries after the snapshot at `base`, up to the first gap or fault. */
function follow(
  base: bigint,
  baseTerm: bigint,
  segments: readonly NumberedSegment[],
): { needed: NumberedSegment[]; readableIndex: bigint; fault?: FileFault } {
  const needed: NumberedSegment[] = [];
  let readableIndex = base;
  for (const segment of segments) {
    const { name: file, first, terms, fault } = segment;
    const hasGap = needed.length === 0 ? first > base + 1n : first !== readableIndex + 1n;
    if (hasGap || (first > base && isOlder(terms, needed.at(-1)?.terms.at(-1) ?? baseTerm))) {
      const reason = `it does not continue the log, which ends at entry ${readableIndex}`;
      return { needed, readableIndex, fault: { file, reason } };
    }
    const last = first + BigInt(terms.length) - 1n;
    if (last > readableIndex) needed.push(segment);
    readableIndex = highest(readableIndex, last);
    if (fault !== undefined) return { needed, readableIndex, fault };
  }
  return { needed, readableIndex };
}

/**
 * Whether a segment begins before the term of the previous entry. It is then left from a skipped truncation, and would
 * make the node vote for a log that lacks that entry. The exception is a recovery's entry, which always has term 1.
 */
function isOlder(terms: readonly bigint[], previousTerm: bigint): boolean {
  const [term = previousTerm] = terms;
  return term < previousTerm && term !== 1n;
}

/** The intact segments that lead up to the entry `next`. A lagging follower or the older snapshot can use them. */
function intactBefore(next: bigint, segments: readonly NumberedSegment[]): NumberedSegment[] {
  const broken = segments.findLastIndex(
    ({ last, fault }, at) => fault !== undefined || last + 1n !== (segments[at + 1]?.first ?? next),
  );
  return segments.slice(broken + 1);
}

function missing(readable: bigint, stored: bigint, { segments }: StoredLog): FileFault {
  return {
    file: segments.find((it) => it.kind === 'open' && it.hasBrokenBatch)?.name ?? '',
    reason: `the log ends at entry ${readable}, although this node has stored entry ${stored}`,
  };
}

/** Without metadata, libdqlite would start a new log over the old one. */
function voteFault({ vote, unreadable }: StoredLog, storedIndex: bigint): FileFault | undefined {
  const file = METADATA_FILES.find((name) => unreadable.has(name));
  if (file !== undefined) return { file, reason: BAD_SECTOR };
  return vote.fault ?? (vote.term === 0n && storedIndex > 0n ? LOST_VOTE : undefined);
}

export function highest(...values: readonly (bigint | undefined)[]): bigint {
  return values.reduce<bigint>((most, value = 0n) => (value > most ? value : most), 0n);
}
