/**
 * Recognizes the files of a later libdqlite (docs/internals/storage.md, "Later formats"). To every other check they look
 * damaged or empty, so a start, a repair or a recovery would discard them.
 *
 * Each file begins with its format number, which no checksum covers. A wrong refusal costs only an automatic repair, so
 * a small number counts as a later format unless everything points to a flipped bit.
 */
import { closeSync, existsSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { DqliteError } from '../../errors/index.js';
import { isSystemError } from '../../errors/thrown.js';
import { isRaftFile, LOG_RECORD } from '../raft-files.js';
import { hasIntactFirstHeader, PIECE_BYTES } from '../segment.js';
import { hasMetaChecksum } from './snapshots.js';
import { METADATA_BYTES } from './votes.js';

const WORD = 8;
/** Any larger number is damage, or the beginning of a compressed snapshot. */
const MAX_FORMAT = 255n;
/** What one flipped bit can make of the number 1. */
const FLIPPED_FORMATS = [3n, 5n, 9n, 17n, 33n, 65n, 129n];

/**
 * Call this before you change, replace or interpret a node's files. It needs no libdqlite, and the node may be running.
 *
 * @throws DqliteError `LATER_FORMAT`
 */
export function rejectLaterFormat(directory: string): void {
  const names = existsSync(directory) ? readdirSync(directory) : [];
  const [suspect, ...others] = names
    .filter((name) => isRaftFile(name) && !name.startsWith('tmp-'))
    .map((name) => ({ name, format: laterFormatOf(readHead(join(directory, name), WORD)) }))
    .filter(({ format }) => format !== undefined);
  if (suspect?.format === undefined) return;
  const file = join(directory, suspect.name);
  const isFlippedBit =
    others.length === 0 &&
    // Only the pinned engine writes the record, and every other build deletes it.
    names.includes(LOG_RECORD) &&
    FLIPPED_FORMATS.includes(suspect.format) &&
    hasKnownLayout(suspect.name, readHead(file, PIECE_BYTES));
  if (!isFlippedBit) throw laterFormatError(file, suspect.format);
}

/** The number at the beginning of `head`, if it can be that of a later format. */
export function laterFormatOf(head: Buffer): bigint | undefined {
  const format = head.length < WORD ? 0n : head.readBigUInt64LE();
  return format > 1n && format <= MAX_FORMAT ? format : undefined;
}

export function laterFormatError(file: string, format: bigint): DqliteError {
  return new DqliteError('LATER_FORMAT', { file, format: Number(format) });
}

/** Whether what follows the number is valid in format 1. An uncompressed snapshot has no checksum that could show it. */
function hasKnownLayout(name: string, head: Buffer): boolean {
  if (name.startsWith('metadata')) return head.length === METADATA_BYTES;
  return name.endsWith('.meta') ? hasMetaChecksum(head) : hasIntactFirstHeader(head);
}

/** Empty if a running node has just deleted the file, or if it has a bad sector, which the log check reports. */
function readHead(file: string, bytes: number): Buffer {
  const head = Buffer.alloc(bytes);
  let fd: number | undefined;
  try {
    fd = openSync(file, 'r');
    return head.subarray(0, readSync(fd, head));
  } catch (error) {
    if (isSystemError(error, 'ENOENT') || isSystemError(error, 'EIO')) return Buffer.alloc(0);
    throw error;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
