/** Measures the files that the pinned engine deletes when it needs their space (docs/internals/disk-space.md). */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { listRaftFiles, segmentsOf, snapshotsOf } from './raft-files.js';

/** The size of the older snapshots, and of the segments that the newest one covers. The node may be running. */
export async function fallbackBytes(directory: string): Promise<number> {
  const names = await listRaftFiles(directory);
  const snapshots = snapshotsOf(names);
  const newest = Math.max(0, ...snapshots.map(({ index }) => Number(index)));
  const files = [
    ...snapshots.filter(({ index }) => index < newest),
    ...segmentsOf(names).filter((segment) => segment.kind === 'closed' && segment.last <= newest),
  ];
  const found = await Promise.all(
    files.map(({ name }) => stat(join(directory, name)).catch(() => undefined)),
  );
  return found.reduce((sum, file) => sum + (file?.size ?? 0), 0);
}
