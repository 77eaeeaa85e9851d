/** Finds the last entry of a node's log (dqlite-protocol.md, "Files of a node"). */
import { join } from 'node:path';
import { listRaftFiles, readSegmentFile, segmentsOf, snapshotsOf } from './raft-files.js';
import { readSegment, type SegmentContent } from './segment.js';

/** The position of an entry in the Raft log. */
export interface LogPosition {
  readonly term: bigint;
  readonly index: bigint;
}

/** Orders positions as Raft does: by term, then by index. */
export function comparePositions(a: LogPosition, b: LogPosition): number {
  if (a.term !== b.term) return a.term < b.term ? -1 : 1;
  return a.index === b.index ? 0 : a.index < b.index ? -1 : 1;
}

/**
 * The last entry in `directory`, or `undefined` if the node never had one. To choose a node for a recovery, use
 * `readLogHistory` instead, because the entry that an earlier recovery appended has term 1.
 *
 * @param read pass `skimSegment` if the node is running
 */
export async function describeLastEntry(
  directory: string,
  read: (segment: Buffer) => SegmentContent = readSegment,
): Promise<LogPosition | undefined> {
  const names = await listRaftFiles(directory);
  let last: LogPosition | undefined;
  const consider = (position: LogPosition): void => {
    if (last === undefined || comparePositions(position, last) > 0) last = position;
  };
  for (const { term, index } of snapshotsOf(names)) consider({ term, index });
  // Without closed segments, open ones continue after the snapshot, or start the log.
  let index = last?.index ?? 0n;
  const segments = segmentsOf(names);
  const lastClosed = segments.findLast(({ kind }) => kind === 'closed');
  for (const segment of segments) {
    if (segment.kind === 'closed') {
      index = segment.last;
      if (segment !== lastClosed) continue;
    }
    const content = read(await readSegmentFile(join(directory, segment.name)));
    if (segment.kind === 'open') index += BigInt(content.entries);
    if (content.lastTerm !== undefined) consider({ term: content.lastTerm, index });
  }
  return last;
}
