/** Reads the intact prefix of a Raft log segment (dqlite-protocol.md, "Files of a node"). */
import { raftCrc } from './raft-crc.js';

/** The only format version so far. */
const SEGMENT_FORMAT = 1n;
/** The size of the format, and the alignment of all batches. */
const WORD = 8;
/** The pinned engine's stamp is in the unused bytes of a batch's first entry (docs/internals/storage.md). */
const STAMP = { offset: 25, bytes: 3 };
/** The size of an entry's header: term, type and size. */
const ENTRY_HEADER = 16;
/** The type of an entry that holds a Raft configuration. */
const CONFIGURATION = 3;

/** The usual size of a segment. It also holds the header of the largest batch. */
export const PIECE_BYTES = 8 * 2 ** 20;
/** An open segment ends with zeros up to the next block. */
const MAX_PADDING_BYTES = 64 * 1024;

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

/** What the check before a start needs to know about a segment. */
export interface SegmentScan {
  /** The terms of the entries before the first empty or broken batch. */
  readonly terms: readonly bigint[];
  /** Where that batch begins. */
  readonly intactBytes: number;
  readonly size: number;
  /** Whether anything but zeros follows. */
  readonly hasBrokenBatch: boolean;
  /** The format is wrong, although the batch that begins in the same sector was written. */
  readonly hasBadFormat: boolean;
  /** If the pinned engine has written the segment, {@link stampOf} its first index. */
  readonly stamp: number | undefined;
  /** It includes that stamp if a write began after the broken batch was durable. Other values have no meaning. */
  readonly laterStamps: ReadonlySet<number>;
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

export function scanSegment(segment: Buffer): SegmentScan {
  const terms: bigint[] = [];
  let intactBytes = WORD;
  for (const { term, data } of entriesOf(segment)) {
    terms.push(term);
    intactBytes = data.byteOffset - segment.byteOffset + data.length;
  }
  const rest = segment.subarray(intactBytes);
  const hasBrokenBatch = !rest.equals(Buffer.alloc(rest.length));
  const laterStamps = new Set<number>();
  // The broken batch's size is unknown, so try every position.
  const end = hasBrokenBatch ? segment.length : 0;
  for (let at = intactBytes + WORD; at < end; at += WORD) {
    const later = stampAt(segment, at);
    if (later !== undefined) laterStamps.add(later);
  }
  const stamp = stampAt(segment, WORD);
  const format = segment.length < WORD ? 0n : segment.readBigUInt64LE(0);
  return {
    terms,
    intactBytes,
    size: segment.length,
    hasBrokenBatch,
    hasBadFormat: stamp !== undefined && format !== SEGMENT_FORMAT,
    stamp,
    laterStamps,
  };
}

/**
 * Like {@link scanSegment}, in constant memory, for a segment that one batch has made larger than usual. No write follows
 * such a batch. Returns `undefined` for any other segment.
 *
 * @param read returns fewer bytes at the end of the file, and may overwrite its previous result
 */
export function scanSingleBatch(
  size: number,
  read: (start: number, end: number) => Buffer,
): SegmentScan | undefined {
  if (size <= PIECE_BYTES) return undefined;
  const head = read(0, PIECE_BYTES);
  const batch = batchAt(head, WORD, Infinity);
  if (batch === undefined || head.readBigUInt64LE(0) !== SEGMENT_FORMAT) return undefined;
  if (!hasIntactHeader(head, batch) || batch.end + MAX_PADDING_BYTES < size) return undefined;
  const scan = { size, hasBadFormat: false, laterStamps: new Set<number>() };
  const broken = { ...scan, terms: [], intactBytes: WORD, hasBrokenBatch: true };
  if (batch.end > size) return { ...broken, stamp: undefined };

  const stamp = stampIn(head, WORD);
  const expected = head.readUInt32LE(WORD + 4);
  const terms = Array.from({ length: batch.entries }, (_, at) =>
    head.readBigUInt64LE(batch.data - (batch.entries - at) * ENTRY_HEADER),
  );
  let checksum = 0;
  for (let at = batch.data; at < batch.end; at += PIECE_BYTES) {
    checksum = raftCrc(read(at, Math.min(at + PIECE_BYTES, batch.end)), checksum);
  }
  if (checksum !== expected) return { ...broken, stamp };
  const hasBrokenBatch = read(batch.end, size).some((byte) => byte !== 0);
  return { ...scan, terms, intactBytes: batch.end, hasBrokenBatch, stamp };
}

/** Whether the first batch's header has its checksum, whatever the format number is. */
export function hasIntactFirstHeader(head: Buffer): boolean {
  const batch = batchAt(head, WORD, Infinity);
  return batch !== undefined && hasIntactHeader(head, batch);
}

export function stampOf(index: bigint): number {
  return Number(BigInt.asUintN(8 * STAMP.bytes, index));
}

/** If an intact header is at `start`, its stamp minus the words before it. For the first batch of a write, that is the segment's. */
function stampAt(segment: Buffer, start: number): number | undefined {
  const type = segment[start + STAMP.offset - 1] ?? 0;
  const batch = type === 0 || type > CONFIGURATION ? undefined : batchAt(segment, start);
  return batch !== undefined && hasIntactHeader(segment, batch)
    ? stampIn(segment, start)
    : undefined;
}

function stampIn(segment: Buffer, start: number): number {
  const stamp = segment.readUIntLE(start + STAMP.offset, STAMP.bytes);
  return stampOf(BigInt(stamp - Math.floor(start / WORD) + 1));
}

function* batchesOf(segment: Buffer): Generator<Batch> {
  if (segment.length < 8 || segment.readBigUInt64LE(0) !== SEGMENT_FORMAT) return;
  let batch = batchAt(segment, 8);
  while (batch !== undefined) {
    yield batch;
    batch = batchAt(segment, batch.end);
  }
}

/** @param length the size of the whole segment, if `segment` has only its beginning */
function batchAt(segment: Buffer, start: number, length = segment.length): Batch | undefined {
  const header = start + 8;
  if (header + 8 > segment.length) return undefined;
  const count = segment.readBigUInt64LE(header);
  const room = BigInt(segment.length - header - 8) / BigInt(ENTRY_HEADER);
  if (count === 0n || count > room) return undefined;
  const entries = Number(count);
  const data = header + 8 + entries * ENTRY_HEADER;
  let end = data;
  for (let entry = header + 8; entry < data; entry += ENTRY_HEADER) {
    const size = segment.readUInt32LE(entry + 12);
    end += size;
    // Stop early, because a search for headers also tries the application's data.
    if (size === 0 || end > length) return undefined;
  }
  return { entries, lastTerm: segment.readBigUInt64LE(data - ENTRY_HEADER), start, data, end };
}

function hasIntactHeader(segment: Buffer, { start, data }: Batch): boolean {
  return raftCrc(segment.subarray(start + 8, data)) === segment.readUInt32LE(start);
}

function isIntact(segment: Buffer, batch: Batch): boolean {
  return (
    hasIntactHeader(segment, batch) &&
    raftCrc(segment.subarray(batch.data, batch.end)) === segment.readUInt32LE(batch.start + 4)
  );
}
