/** Enumerates the files of a node that has skipped a truncation, as version 0.4 could during a snapshot. */
import { describe, expect, it } from 'vitest';
import { closedSegmentName } from '../raft-files.js';
import { stampOf } from '../segment.js';
import { planLog, type LogPlan } from './plan-log.js';
import type { StoredLog, StoredSegment } from './read-log.js';

const MAX_STALE_END = 4;
const MAX_END = 6;
const [COMMON_TERM, STALE_TERM] = [1n, 3n];
/** The entries that replace uncommitted ones can also be older than those. */
const CURRENT_TERMS = [2n, 4n];

type Range = readonly [first: number, last: number];

interface History {
  readonly log: StoredLog;
  /** The terms of the entries that the node has acknowledged, from index 1. */
  readonly terms: readonly bigint[];
}

const numbers = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

/** Every way to divide the entries into segments. */
function divisions(first: number, last: number): Range[][] {
  if (first > last) return [[]];
  return numbers(first, last).flatMap((end) =>
    divisions(end + 1, last).map((rest): Range[] => [[first, end], ...rest]),
  );
}

function segment([from, to]: Range, terms: readonly bigint[], isOpen = false): StoredSegment {
  const [first, last] = [BigInt(from), BigInt(to)];
  return {
    ...(isOpen
      ? { kind: 'open', name: 'open-3', counter: 3n }
      : { kind: 'closed', name: closedSegmentName(first, last), first, last }),
    terms: terms.slice(from - 1, to),
    intactBytes: 0,
    size: 0,
    hasBrokenBatch: false,
    hasBadFormat: false,
    stamp: stampOf(first),
    laterStamps: new Set(),
  };
}

/** The record proves nothing, as after a power cut. A later segment replaces an earlier one with its name. */
function logOf(segments: readonly StoredSegment[], terms: readonly bigint[], base = 0): StoredLog {
  const term = terms[base - 1];
  return {
    record: { index: 0n, version: 1n, term: 4n, votedFor: 0n },
    vote: { term: 4n, fault: undefined },
    snapshots:
      term === undefined ? [] : [{ name: 'snapshot', term, index: BigInt(base), fault: undefined }],
    segments: [...new Map(segments.map((it) => [it.name, it])).values()].toSorted((a, b) =>
      a.name < b.name ? -1 : 1,
    ),
    unreadable: new Set(),
    marker: undefined,
  };
}

/** The log with each possible snapshot, and each number of entries that it retains. */
function* withSnapshots(segments: StoredSegment[], terms: bigint[]): Generator<History> {
  const open = segments.find(({ kind }) => kind === 'open');
  for (const base of numbers(0, terms.length - (open?.terms.length ?? 0))) {
    const log = logOf(segments, terms, base);
    for (const retained of numbers(1, base + 1)) {
      const oldest = log.segments.findIndex((it) => it.kind === 'open' || it.last >= retained);
      yield { log: { ...log, segments: oldest === -1 ? [] : log.segments.slice(oldest) }, terms };
    }
  }
}

/** The node has stored entries up to `staleEnd`, and then other entries from `conflict` to `end`. */
function* skippedTruncation(conflict: number, staleEnd: number, end: number): Generator<History> {
  const termsUpTo = (last: number, term: bigint): bigint[] =>
    numbers(1, last).map((index) => (index < conflict ? COMMON_TERM : term));
  for (const terms of CURRENT_TERMS.map((term) => termsUpTo(end, term))) {
    for (const before of divisions(1, staleEnd)) {
      const stale = before.map((range) => segment(range, termsUpTo(staleEnd, STALE_TERM)));
      for (const after of divisions(conflict, end)) {
        for (const endsOpen of [false, true]) {
          const current = after.map((range) => segment(range, terms, endsOpen && range[1] === end));
          yield* withSnapshots([...stale, ...current], terms);
        }
      }
    }
  }
}

function* histories(): Generator<History> {
  for (const staleEnd of numbers(2, MAX_STALE_END)) {
    for (const conflict of numbers(2, staleEnd)) {
      for (const end of numbers(conflict, MAX_END))
        yield* skippedTruncation(conflict, staleEnd, end);
    }
  }
}

/** Whether the plan has the acknowledged entries, and after them none that would lower the term of its last entry. */
function keepsAcknowledged({ kept, readableIndex }: LogPlan, terms: readonly bigint[]): boolean {
  const isRight = (term: bigint, at: number): boolean =>
    at < terms.length ? term === terms[at] : terms.every((earlier) => earlier <= term);
  return (
    readableIndex >= terms.length &&
    kept.every((it) => it.terms.every((term, at) => isRight(term, Number(it.first) - 1 + at)))
  );
}

describe('the segments of a skipped truncation', () => {
  const [stale, current] = [
    [1n, 3n, 3n, 3n],
    [1n, 4n, 4n, 4n, 4n, 4n],
  ];

  it('are damage, unless the plan keeps every acknowledged entry', () => {
    const wrong: string[] = [];
    for (const { log, terms } of histories()) {
      const plan = planLog(log);
      if (plan.damage !== undefined || keepsAcknowledged(plan, terms)) continue;
      const files = log.segments.map((it) => `${it.name} (${it.terms.join()})`).join(', ');
      wrong.push(`${files}; snapshot at ${log.snapshots[0]?.index}; expected ${terms.join()}`);
    }
    expect(wrong.slice(0, 3), `${wrong.length} wrong plans`).toEqual([]);
  });

  it('are damage if the shorter one is no copy of the longer one', () => {
    const [shorter, longer] = [segment([2, 3], current), segment([2, 4], stale)];

    const { damage } = planLog(logOf([segment([1, 1], stale), longer, shorter], current));

    expect(damage).toEqual({ file: longer.name, reason: `it overlaps with ${shorter.name}` });
  });

  it("are not confused with a recovery's entry, which has term 1", () => {
    const terms = [1n, 3n, 1n, 2n];
    const segments = [segment([1, 2], terms), segment([3, 4], terms)];

    expect(planLog(logOf(segments, terms))).toMatchObject({ damage: undefined, kept: segments });
  });

  it('are deleted without a repair if the snapshot is newer than the overlap', () => {
    const before = [segment([1, 2], stale), segment([3, 4], stale), segment([2, 4], current)];
    const after = segment([5, 6], current);

    expect(planLog(logOf([...before, after], current, 5))).toMatchObject({
      damage: undefined,
      faults: [],
      kept: [after],
    });
  });
});
