/**
 * Detects damage to Raft's files that libdqlite would ignore (dqlite-protocol.md, "Files of a node"). Without metadata,
 * libdqlite starts a new log over the old one, and it sets aside a segment with a broken header. In both cases the node
 * would forget entries that it has acknowledged.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DqliteError, ifExists } from '../../errors/index.js';
import { CORRUPTION_ADVICE } from '../../native/index.js';
import { unfinishedTruncation } from '../../native/interrupted-truncation.js';
import { listRaftFiles, segmentsOf, snapshotsOf } from '../../native/raft-files.js';
import { readSegment, SEGMENT_FORMAT } from '../../native/segment.js';

const METADATA_FILES = ['metadata1', 'metadata2'] as const;
/** Format, version, term and vote, 64 bits each. */
const METADATA_BYTES = 32;
/** A later version's format number would be small. Any larger number indicates damage. */
const MAX_FORMAT = 255n;

/**
 * Checks a node's files before it starts. A node that has not written any entries yet passes.
 *
 * @throws DqliteError `STATE_FILES` with the damaged file and the remedy
 */
export async function checkRaftFiles(directory: string): Promise<void> {
  const names = await listRaftFiles(directory);
  const hasMetadata = await checkMetadata(directory);
  if (!hasMetadata && (await hasEntries(directory, names))) {
    throw damaged(
      join(directory, METADATA_FILES[0]),
      'it is missing or truncated, so this node has lost its Raft term and vote',
    );
  }
  // The node deletes this segment after it has locked the directory, because an exiting process may still be writing
  // it.
  const unfinished = unfinishedTruncation(names);
  for (const segment of segmentsOf(names)) {
    if (segment.kind !== 'closed' || segment.name === unfinished) continue;
    const file = join(directory, segment.name);
    const content = await ifExists(readFile(file));
    // Skip a missing file, which an exiting process from an earlier start may have deleted.
    if (content === undefined || hasNewerFormat(content)) continue;
    const expected = segment.last - segment.first + 1n;
    const { entries } = readSegment(content);
    if (BigInt(entries) === expected) continue;
    throw damaged(file, `it holds only ${entries} readable entries of ${expected}`);
  }
}

/**
 * Whether at least one of the two metadata files is complete. They are written alternately, so a crash may have
 * truncated one.
 *
 * @throws DqliteError `STATE_FILES` for a file that has the full length but invalid contents
 */
async function checkMetadata(directory: string): Promise<boolean> {
  let isComplete = false;
  for (const name of METADATA_FILES) {
    const file = join(directory, name);
    const content = await ifExists(readFile(file));
    if (content === undefined || content.length < METADATA_BYTES) continue;
    const [format, version] = [content.readBigUInt64LE(0), content.readBigUInt64LE(8)];
    if (format === 0n || format > MAX_FORMAT || version === 0n) {
      throw damaged(file, 'it is not valid Raft metadata');
    }
    isComplete = true;
  }
  return isComplete;
}

/** A joining node that no leader has contacted yet has only preallocated, empty segments. */
async function hasEntries(directory: string, names: readonly string[]): Promise<boolean> {
  if (snapshotsOf(names).length > 0) return true;
  for (const segment of segmentsOf(names)) {
    if (segment.kind === 'closed') return true;
    const content = await ifExists(readFile(join(directory, segment.name)));
    if (content !== undefined && readSegment(content).entries > 0) return true;
  }
  return false;
}

function hasNewerFormat(segment: Buffer): boolean {
  if (segment.length < 8) return false;
  const format = segment.readBigUInt64LE(0);
  return format > SEGMENT_FORMAT && format <= MAX_FORMAT;
}

function damaged(file: string, what: string): DqliteError {
  return new DqliteError('STATE_FILES', { file, reason: `${what}; ${CORRUPTION_ADVICE}` });
}
