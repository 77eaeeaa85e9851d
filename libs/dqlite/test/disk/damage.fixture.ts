/** Finds and damages the Raft files of a node. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { raftCrc } from '../../src/native/raft-crc.js';

export const CLOSED = /^\d+-\d+$/;
export const OPEN = /^open-/;
export const SNAPSHOT = /^snapshot-[\d-]+$/;

/** The paths of the files whose names match, oldest first. */
export function filesIn(directory: string, pattern: RegExp): string[] {
  return readdirSync(directory)
    .filter((name) => pattern.test(name))
    .toSorted(new Intl.Collator('en', { numeric: true }).compare)
    .map((name) => join(directory, name));
}

/** The matching file at `position`, which is the newest by default. */
export function fileIn(directory: string, pattern: RegExp, position = -1): string {
  const file = filesIn(directory, pattern).at(position);
  if (file === undefined) throw new Error(`${directory} has no file like ${pattern}`);
  return file;
}

/** Changes a file in place, and returns its path. */
export function editFile(file: string, change: (bytes: Buffer) => unknown): string {
  const bytes = readFileSync(file);
  change(bytes);
  writeFileSync(file, bytes, { flag: 'r+', flush: true });
  return file;
}

/**
 * @param at an offset, or a text whose first occurrence changes. Default: the middle of the file, or the checksum of a
 *   snapshot, whose compressed data can decode to the same bytes after a change.
 */
export function flipBit(file: string, at?: number | string): string {
  return editFile(file, (bytes) => {
    const usual = SNAPSHOT.test(basename(file)) ? bytes.length - 1 : bytes.length >> 1;
    const offset = typeof at === 'string' ? bytes.indexOf(at) : (at ?? usual);
    bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
  });
}

/** Where each batch of a segment begins, where its data begins, and where it ends. */
export function batchesIn(segment: Buffer): { start: number; data: number; end: number }[] {
  const batches = [];
  for (let start = 8; start + 16 < segment.length && segment.readUInt32LE(start + 8) > 0;) {
    const data = start + 16 + 16 * segment.readUInt32LE(start + 8);
    let end = data;
    for (let entry = start + 16; entry < data; entry += 16) end += segment.readUInt32LE(entry + 12);
    batches.push({ start, data, end });
    start = end;
  }
  return batches;
}

/** Changes a text in a stopped node's log, with valid checksums, as faulty memory does. */
export function changeData(directory: string, from: string, to: string): void {
  for (const file of filesIn(directory, CLOSED)) {
    editFile(file, (bytes) => {
      for (let at = bytes.indexOf(from); at !== -1; at = bytes.indexOf(from)) bytes.write(to, at);
      for (const { start, data, end } of batchesIn(bytes)) {
        bytes.writeUInt32LE(raftCrc(bytes.subarray(data, end)), start + 4);
      }
    });
  }
}
