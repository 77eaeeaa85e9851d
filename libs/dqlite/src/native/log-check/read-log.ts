/** Reads what a node's files contain. It changes nothing, and leaves all conclusions to `plan-log.ts`. */
import {
  closeSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { isSystemError } from '../../errors/thrown.js';
import type { FileFault } from '../damage.js';
import { comparePositions } from '../last-entry.js';
import { libc, LINUX } from '../libc.js';
import {
  DAMAGE_MARKER,
  DISK_PROBE,
  isRaftFile,
  LOG_RECORD,
  segmentsOf,
  snapshotsOf,
  type SegmentFile,
  type SnapshotFile,
} from '../raft-files.js';
import { PIECE_BYTES, scanSegment, scanSingleBatch, type SegmentScan } from '../segment.js';
import { laterFormatError, laterFormatOf } from './later-format.js';
import { isIntactMeta, verifySnapshot } from './snapshots.js';
import { checkVote, parseRecord, type LogRecord, type StoredVote } from './votes.js';

export type StoredSegment = SegmentFile & SegmentScan;
export type StoredSnapshot = SnapshotFile & { readonly fault: FileFault | undefined };

export interface StoredLog {
  /** Missing unless the pinned engine was the last to run on these files. */
  readonly record: LogRecord | undefined;
  readonly vote: StoredVote;
  /** Newest first. */
  readonly snapshots: readonly StoredSnapshot[];
  /** Oldest first. */
  readonly segments: readonly StoredSegment[];
  /** The files that the disk could not read. They appear as empty in the other fields. */
  readonly unreadable: ReadonlySet<string>;
  /** The text of the marker that forbids the use of these files. */
  readonly marker: string | undefined;
}

/**
 * Reads from the disk, not from the kernel's cache.
 *
 * @param snapshots with `needed`, it leaves out the snapshots before the newest intact one
 * @throws a system error, such as `ENOENT` if a running node has just renamed a file
 * @throws DqliteError `LATER_FORMAT` for a compressed snapshot, whose number `rejectLaterFormat` cannot see
 */
export function readLog(directory: string, snapshots: 'needed' | 'all'): StoredLog {
  using files = new OpenFiles(directory);
  // Read the record before the list, so that it is a lower bound on a running node too.
  files.open(readdirSync(directory).filter((name) => [LOG_RECORD, DAMAGE_MARKER].includes(name)));
  const record = parseRecord(files.contents(LOG_RECORD));
  const names = readdirSync(directory).filter((it) => isRaftFile(it) && !it.startsWith('tmp-'));
  files.open(names);
  const scanner = new SegmentScanner();
  return {
    record,
    vote: checkVote((name) => files.contents(name), record),
    // Newest first, because a running node completes a segment before it writes to the next.
    segments: segmentsOf(names)
      .toReversed()
      .map((it) => ({
        ...it,
        ...(files.read(it.name, (fd) => scanner.scan(fd)) ?? scanSegment(Buffer.alloc(0))),
      }))
      .toReversed(),
    snapshots: readSnapshots(files, names, snapshots === 'all'),
    unreadable: files.unreadable,
    marker: files.contents(DAMAGE_MARKER)?.toString(),
  };
}

/**
 * Reads all segments through one buffer. V8 would keep up to 75 MiB of discarded buffers, and might not collect them
 * before the node has loaded its database.
 */
class SegmentScanner {
  #buffer = Buffer.allocUnsafe(PIECE_BYTES);

  /** A segment with a large entry is read in pieces, because a running node has no memory for another copy of it. */
  scan(fd: number): SegmentScan {
    const { size } = fstatSync(fd);
    const read = (start: number, end: number): Buffer => this.#read(fd, start, end - start);
    return scanSingleBatch(size, read) ?? scanSegment(read(0, size));
  }

  #read(fd: number, start: number, length: number): Buffer {
    if (this.#buffer.length < length) this.#buffer = Buffer.allocUnsafe(length);
    let filled = 0;
    // A read stops early before a bad sector, and only the next one fails.
    while (filled < length) {
      // Node converts the length to 32 bits with a sign.
      const bytes = Math.min(length - filled, 2 ** 30);
      const count = readSync(fd, this.#buffer, filled, bytes, start + filled);
      if (count === 0) break;
      filled += count;
    }
    return this.#buffer.subarray(0, filled);
  }
}

function readSnapshots(files: OpenFiles, names: string[], readsAll: boolean): StoredSnapshot[] {
  const snapshots: StoredSnapshot[] = [];
  for (const snapshot of snapshotsOf(names).toSorted((a, b) => comparePositions(b, a))) {
    const check = (file: string, isIntact: (fd: number) => boolean): FileFault | undefined =>
      files.read(file, isIntact) ? undefined : { file, reason: 'it does not match its checksum' };
    const fault =
      check(`${snapshot.name}.meta`, (fd) => isIntactMeta(readFileSync(fd))) ??
      check(snapshot.name, (fd) => {
        const head = verifySnapshot(fd);
        const format = head && laterFormatOf(head);
        if (format === undefined) return head !== undefined;
        throw laterFormatError(join(files.directory, snapshot.name), format);
      });
    snapshots.push({ ...snapshot, fault });
    if (fault === undefined && !readsAll) break;
  }
  return snapshots;
}

/** Holds all files open, because a running node deletes some of them while the others are read. */
class OpenFiles {
  readonly unreadable = new Set<string>();
  readonly #descriptors = new Map<string, number>();

  constructor(readonly directory: string) {}

  open(names: readonly string[]): void {
    for (const name of names)
      this.#descriptors.set(name, openSync(join(this.directory, name), 'r'));
  }

  contents(name: string): Buffer | undefined {
    return this.read(name, (fd) => readFileSync(fd));
  }

  /** Returns `undefined` if the file is missing or has a bad sector. */
  read<T>(name: string, reader: (fd: number) => T): T | undefined {
    const fd = this.#descriptors.get(name);
    if (fd === undefined) return undefined;
    libc().fadvise(fd, 0, 0, LINUX.POSIX_FADV_DONTNEED);
    try {
      return reader(fd);
    } catch (error) {
      if (!isSystemError(error, 'EIO')) throw error;
      // This throws if the whole disk is failing, in which case the file may be intact.
      writeFileSync(join(this.directory, DISK_PROBE), '\n', { mode: 0o600, flush: true });
      this.unreadable.add(name);
      return undefined;
    }
  }

  [Symbol.dispose](): void {
    for (const fd of this.#descriptors.values()) closeSync(fd);
  }
}
