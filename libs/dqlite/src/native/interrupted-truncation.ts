/**
 * Undoes a truncation of the Raft log that a crash interrupted (dqlite-protocol.md, "Files of a node").
 *
 * A follower truncates the entries that its leader does not have. libdqlite writes the rest of the affected segment to
 * a new file under its final name, and then deletes the original. If it is killed in between, it finds two segments
 * that start at the same index and cannot start. Nothing is appended or acknowledged during a truncation, so restoring
 * the previous log is safe. The leader then requests the truncation again.
 */
import { closeSync, fsyncSync, openSync, readdirSync, readSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { DqliteError, errorMessage } from '../errors/index.js';
import { segmentsOf } from './raft-files.js';

/** The size of the format field, which is zero until a preallocated segment is written to. */
const FORMAT_BYTES = 8;

/**
 * Finds the segment that a truncation was writing. It starts at the same index as another segment, and ends earlier.
 *
 * @param names the files in a node's directory
 * @returns its name; `undefined` if there is none, or if later segments show that the truncation completed
 */
export function unfinishedTruncation(names: readonly string[]): string | undefined {
  const closed = segmentsOf(names).filter((segment) => segment.kind === 'closed');
  const at = closed.findIndex(({ first }, index) => closed[index + 1]?.first === first);
  if (at === -1) return undefined;
  const before = closed.slice(at + 1);
  const isWhole = before.every(({ last }, index) => {
    const next = before[index + 1];
    return next === undefined || next.first === last + 1n;
  });
  return isWhole ? closed[at]?.name : undefined;
}

/**
 * Deletes the segment that a truncation was writing, if there is one. The caller must hold the directory lock. Anything
 * that an interrupted truncation does not explain is left for libdqlite to reject.
 *
 * @throws DqliteError `STATE_FILES` if the directory cannot be read or written
 */
export function undoInterruptedTruncation(directory: string): void {
  try {
    undo(directory);
  } catch (cause) {
    const reason = errorMessage(cause);
    throw new DqliteError('STATE_FILES', { file: directory, reason }, { cause });
  }
}

function undo(directory: string): void {
  const names = readdirSync(directory);
  const unfinished = unfinishedTruncation(names);
  if (unfinished === undefined) return;
  const open = segmentsOf(names).filter(({ kind }) => kind === 'open');
  if (open.some(({ name }) => isWritten(join(directory, name)))) return;
  unlinkSync(join(directory, unfinished));
  const folder = openSync(directory, 'r');
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}

function isWritten(openSegment: string): boolean {
  const file = openSync(openSegment, 'r');
  try {
    const format = Buffer.alloc(FORMAT_BYTES);
    readSync(file, format);
    return format.some((byte) => byte !== 0);
  } finally {
    closeSync(file);
  }
}
