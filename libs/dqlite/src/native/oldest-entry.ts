/** Finds how far back the history in a node's files reaches. */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { listRaftFiles, segmentsOf, snapshotsOf } from './raft-files.js';

/**
 * The lowest index such that the files in `directory` hold that entry, or the state just before it. `undefined` if the
 * node has never stored an entry. The node may be running.
 */
export async function oldestStoredIndex(directory: string): Promise<number | undefined> {
  const names = await listRaftFiles(directory);
  const segments = segmentsOf(names);
  const indexes = [
    ...snapshotsOf(names).map(({ index }) => Number(index) + 1),
    ...segments.flatMap((segment) => (segment.kind === 'closed' ? [Number(segment.first)] : [])),
  ];
  if (indexes.length > 0) return Math.min(...indexes);
  const [first] = segments;
  return first !== undefined && (await isWritten(join(directory, first.name))) ? 1 : undefined;
}

/** A preallocated segment begins with zeros. */
async function isWritten(segment: string): Promise<boolean> {
  // The node renames a segment after it has written to it.
  const file = await open(segment).catch(() => undefined);
  if (file === undefined) return true;
  try {
    return (await file.read(Buffer.alloc(1), 0, 1, 0)).buffer[0] !== 0;
  } finally {
    await file.close();
  }
}
