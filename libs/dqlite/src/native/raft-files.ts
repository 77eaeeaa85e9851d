/** Recognizes Raft's files by their names, and reads and measures them (dqlite-protocol.md, "Files of a node"). */
import { open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

const METADATA = /^metadata[12]$/;
const CLOSED_SEGMENT = /^(\d{16})-(\d{16})$/;
const OPEN_SEGMENT = /^open-(\d+)$/;
const SNAPSHOT = /^snapshot-(\d+)-(\d+)-(\d+)$/;
const SNAPSHOT_META = /^snapshot-\d+-\d+-\d+\.meta$/;
const TEMPORARY = /^tmp-/;
const PARTIAL_SNAPSHOT = /^tmp-[A-Za-z0-9]{6}$/;

export const METADATA_FILES = ['metadata1', 'metadata2'] as const;

// Every build of libdqlite deletes files with this prefix when it starts, so these never outlive a rollback or a recovery.
/** The pinned engine's record of what it has stored. */
export const LOG_RECORD = 'tmp-log-record';
/** Says why the node must not start on the other files. */
export const DAMAGE_MARKER = 'tmp-damaged';
/** The target of test writes. */
export const DISK_PROBE = 'tmp-disk-probe';

const RAFT_FILES = [
  METADATA,
  CLOSED_SEGMENT,
  OPEN_SEGMENT,
  SNAPSHOT,
  SNAPSHOT_META,
  TEMPORARY,
] as const;

/** A finished snapshot and the last entry that it contains. */
export interface SnapshotFile {
  readonly name: string;
  readonly term: bigint;
  readonly index: bigint;
}

/**
 * A log segment. The name of a closed segment gives its index range, and the name of an open one its sequence number.
 */
export type SegmentFile =
  | {
      readonly kind: 'closed';
      readonly name: string;
      readonly first: bigint;
      readonly last: bigint;
    }
  | { readonly kind: 'open'; readonly name: string; readonly counter: bigint };

/** Whether `name` is the name of a Raft file. */
export function isRaftFile(name: string): boolean {
  return RAFT_FILES.some((pattern) => pattern.test(name));
}

/** The names of all Raft files in `directory`, sorted. */
export async function listRaftFiles(directory: string): Promise<readonly string[]> {
  return (await readdir(directory)).filter(isRaftFile).sort();
}

/** Deletes the snapshot that a killed node was writing. Otherwise only the node's next start would delete it. */
export async function deletePartialSnapshot(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    if (PARTIAL_SNAPSHOT.test(name)) await rm(join(directory, name), { force: true });
  }
}

/** The snapshots among `names` that are complete (their `.meta` exists). */
export function snapshotsOf(names: readonly string[]): readonly SnapshotFile[] {
  return names.flatMap((name) => {
    const [, term, index] = SNAPSHOT.exec(name) ?? [];
    if (term === undefined || index === undefined || !names.includes(`${name}.meta`)) return [];
    return [{ name, term: BigInt(term), index: BigInt(index) }];
  });
}

export function closedSegmentName(first: bigint, last: bigint): string {
  return [first, last].map((index) => String(index).padStart(16, '0')).join('-');
}

/** The log segments among `names`, in the order in which they were written. */
export function segmentsOf(names: readonly string[]): readonly SegmentFile[] {
  const closed: SegmentFile[] = [];
  const open: { kind: 'open'; name: string; counter: bigint }[] = [];
  for (const name of [...names].sort()) {
    const [, first, last] = CLOSED_SEGMENT.exec(name) ?? [];
    if (first !== undefined && last !== undefined) {
      closed.push({ kind: 'closed', name, first: BigInt(first), last: BigInt(last) });
    }
    const [, counter] = OPEN_SEGMENT.exec(name) ?? [];
    if (counter !== undefined) open.push({ kind: 'open', name, counter: BigInt(counter) });
  }
  open.sort((a, b) => (a.counter < b.counter ? -1 : 1));
  return [...closed, ...open];
}

/** Like `readFile`, which rejects a file of 2 GiB or more. A segment can have 4 GiB. */
export async function readSegmentFile(path: string): Promise<Buffer> {
  await using file = await open(path);
  const content = Buffer.allocUnsafe((await file.stat()).size);
  let filled = 0;
  while (filled < content.length) {
    const length = Math.min(content.length - filled, 2 ** 30);
    const { bytesRead } = await file.read(content, filled, length, filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return content.subarray(0, filled);
}

/**
 * The size of the files that the pinned engine deletes when it needs their space (docs/internals/disk-space.md): the
 * older snapshots, and the segments that the newest one covers. The node may be running.
 */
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
  await using file = await open(segment).catch(() => undefined);
  if (file === undefined) return true;
  return (await file.read(Buffer.alloc(1), 0, 1, 0)).buffer[0] !== 0;
}
