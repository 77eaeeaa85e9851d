/** Checks Raft's metadata files against the pinned engine's record (docs/internals/storage.md). Pure. */
import type { FileFault } from '../damage.js';
import { raftCrc } from '../raft-crc.js';
import { METADATA_FILES } from '../raft-files.js';

const WORD = 8;
/** Format, version, term and vote. */
export const METADATA_BYTES = 4 * WORD;
const METADATA_FORMAT = 1n;

/** A node's current term, and the candidate that it voted for in that term, or 0 if it has not voted. */
export interface Vote {
  readonly term: bigint;
  readonly candidate: bigint;
}

interface Metadata extends Vote {
  readonly version: bigint;
}

/** The least that the node has stored. After a power cut, the files can have more. */
export interface LogRecord extends Metadata {
  readonly index: bigint;
}

/** What the metadata files say. */
export interface StoredVote {
  /** 0 if the node has stored none. */
  readonly term: bigint;
  readonly fault: FileFault | undefined;
}

export const LOST_VOTE: FileFault = {
  file: METADATA_FILES[0],
  reason: 'it is missing or truncated, so this node has lost its Raft term and vote',
};

/** A damaged record proves nothing, so it counts as missing. */
export function parseRecord(file: Buffer | undefined): LogRecord | undefined {
  if (file?.length !== 6 * WORD) return undefined;
  const isIntact = (from: number, to: number): boolean =>
    ~raftCrc(file.subarray(from * WORD, to * WORD)) === file.readInt32LE(to * WORD);
  if (!isIntact(0, 1) || !isIntact(2, 5)) return undefined;
  return { index: file.readBigUInt64LE(0), ...metadataAt(file, 2 * WORD) };
}

/** @param read returns the contents of a file, or `undefined` if it is missing */
export function checkVote(
  read: (name: string) => Buffer | undefined,
  record: LogRecord | undefined,
): StoredVote {
  let newest: Metadata = { version: 0n, term: 0n, candidate: 0n };
  let fault: FileFault | undefined;
  for (const file of METADATA_FILES) {
    const content = read(file);
    // A crash can interrupt the creation of a file.
    if (content === undefined || content.length < METADATA_BYTES) continue;
    const metadata = metadataAt(content);
    const isValid =
      content.length === METADATA_BYTES &&
      content.readBigUInt64LE(0) === METADATA_FORMAT &&
      ![0n, newest.version].includes(metadata.version);
    if (!isValid) fault = { file, reason: 'it is not valid Raft metadata' };
    else if (metadata.version > newest.version) newest = metadata;
  }
  if (record === undefined || canFollow(newest, record)) return { term: newest.term, fault };
  const file = METADATA_FILES[record.version % 2n === 1n ? 0 : 1];
  const reason = `it does not have the vote that this node stored in term ${record.term}`;
  return { term: record.term, fault: fault ?? (newest.term === 0n ? LOST_VOTE : { file, reason }) };
}

/** The contents of the first metadata file of a node that has not voted in `term`. */
export function formatMetadata(term: bigint): Buffer {
  const content = Buffer.alloc(METADATA_BYTES);
  [METADATA_FORMAT, 1n, term].forEach((word, at) => content.writeBigUInt64LE(word, at * WORD));
  return content;
}

/** A term never decreases, and a vote never changes within its term. */
function canFollow(current: Metadata, earlier: Metadata): boolean {
  if (current.term === earlier.term && current.candidate === earlier.candidate) return true;
  if (current.version <= earlier.version) return false;
  return current.term === earlier.term ? earlier.candidate === 0n : current.term > earlier.term;
}

/** @param offset by default, that of a metadata file's fields */
export function metadataAt(file: Buffer, offset = WORD): Metadata {
  return {
    version: file.readBigUInt64LE(offset),
    term: file.readBigUInt64LE(offset + WORD),
    candidate: file.readBigUInt64LE(offset + 2 * WORD),
  };
}
