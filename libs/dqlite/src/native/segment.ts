/** Reads the intact prefix of a Raft log segment (dqlite-protocol.md, "Files of a node"). */
import { raftCrc } from './raft-crc.js';

/** The only format version so far. */
export const SEGMENT_FORMAT = 1n;
/** The size of an entry's header: term, type and size. */
const ENTRY_HEADER = 16;
/** The type of an entry that holds a Raft configuration. */
const CONFIGURATION = 3;

/** A summary of a segment. */
export interface SegmentContent {
  readonly entries: number;
  readonly lastTerm: bigint | undefined;
}

/** One entry of the log. */
export interface SegmentEntry {
  readonly term: bigint;
  readonly isConfiguration: boolean;
  /** A view of the segment's bytes. */
  readonly data: Buffer;
}

/** One batch: two checksums, the number of entries, their headers (term, type, size), their data. */
interface Batch {
  readonly entries: number;
  readonly lastTerm: bigint;
  readonly start: number;
  readonly data: number;
  readonly end: number;
}

/** Summarizes a segment up to its first empty, torn or corrupt batch. */
export function readSegment(segment: Buffer): SegmentContent {
  let entries = 0;
  let lastTerm: bigint | undefined;
  for (const batch of batchesOf(segment)) {
    if (!isIntact(segment, batch)) break;
    entries += batch.entries;
    lastTerm = batch.lastTerm;
  }
  return { entries, lastTerm };
}

/**
 * Like {@link readSegment}, but for a running node. Only the last batch can be torn, so the other checksums are
 * skipped. They take half a second for a full segment.
 */
export function skimSegment(segment: Buffer): SegmentContent {
  let entries = 0;
  let lastTerm: bigint | undefined;
  let last: Batch | undefined;
  for (const batch of batchesOf(segment)) {
    entries += last?.entries ?? 0;
    lastTerm = last?.lastTerm;
    last = batch;
  }
  if (last === undefined || !isIntact(segment, last)) return { entries, lastTerm };
  return { entries: entries + last.entries, lastTerm: last.lastTerm };
}

/** The entries that {@link readSegment} counts, in order. */
export function* entriesOf(segment: Buffer): Generator<SegmentEntry> {
  for (const batch of batchesOf(segment)) {
    if (!isIntact(segment, batch)) return;
    let start = batch.data;
    const firstHeader = batch.data - batch.entries * ENTRY_HEADER;
    for (let header = firstHeader; header < batch.data; header += ENTRY_HEADER) {
      const end = start + segment.readUInt32LE(header + 12);
      yield {
        term: segment.readBigUInt64LE(header),
        isConfiguration: segment.readUInt8(header + 8) === CONFIGURATION,
        data: segment.subarray(start, end),
      };
      start = end;
    }
  }
}

function* batchesOf(segment: Buffer): Generator<Batch> {
  if (segment.length < 8 || segment.readBigUInt64LE(0) !== SEGMENT_FORMAT) return;
  let batch = batchAt(segment, 8);
  while (batch !== undefined) {
    yield batch;
    batch = batchAt(segment, batch.end);
  }
}

function batchAt(segment: Buffer, start: number): Batch | undefined {
  const header = start + 8;
  if (header + 8 > segment.length) return undefined;
  const count = segment.readBigUInt64LE(header);
  const room = BigInt(segment.length - header - 8) / BigInt(ENTRY_HEADER);
  if (count === 0n || count > room) return undefined;
  const entries = Number(count);
  const data = header + 8 + entries * ENTRY_HEADER;
  let end = data;
  for (let entry = header + 8; entry < data; entry += ENTRY_HEADER) {
    end += segment.readUInt32LE(entry + 12);
  }
  if (end > segment.length) return undefined;
  return { entries, lastTerm: segment.readBigUInt64LE(data - ENTRY_HEADER), start, data, end };
}

function isIntact(segment: Buffer, { start, data, end }: Batch): boolean {
  return (
    raftCrc(segment.subarray(start + 8, data)) === segment.readUInt32LE(start) &&
    raftCrc(segment.subarray(data, end)) === segment.readUInt32LE(start + 4)
  );
}
