import { expect, it } from 'vitest';
import { raftCrc } from './raft-crc.js';
import { scanSegment, scanSingleBatch } from './segment.js';

const MIB = 2 ** 20;

/** A segment with one batch of two entries, with the terms 3 and 4. */
function largeSegment(): Buffer {
  const sizes = [9 * MIB, 800];
  const data = 24 + 16 * sizes.length;
  const segment = Buffer.alloc(data + sizes[0] + sizes[1], 'data').fill(0, 0, data);
  segment.writeBigUInt64LE(1n, 0);
  segment.writeBigUInt64LE(2n, 16);
  for (const [at, size] of sizes.entries()) {
    segment.writeBigUInt64LE(BigInt(3 + at), 24 + 16 * at);
    segment.writeUInt8(1, 32 + 16 * at);
    segment.writeUInt32LE(size, 36 + 16 * at);
  }
  segment.writeUIntLE(77, 33, 3);
  segment.writeUInt32LE(raftCrc(segment.subarray(16, data)), 8);
  segment.writeUInt32LE(raftCrc(segment.subarray(data)), 12);
  return segment;
}

const INTACT = largeSegment();
const flipped = (at: number) => Buffer.from(INTACT).fill(INTACT[at] ^ 1, at, at + 1);
function scanInPieces(segment: Buffer) {
  const reused = Buffer.alloc(segment.length);
  return scanSingleBatch(segment.length, (start, end) =>
    reused.subarray(0, segment.copy(reused, 0, start, end)),
  );
}

it.each([
  ['intact', () => INTACT, [3n, 4n]],
  ['padded', () => Buffer.concat([INTACT, Buffer.alloc(1000)]), [3n, 4n]],
  ['followed by garbage', () => Buffer.concat([INTACT, Buffer.alloc(1000, 9)]), [3n, 4n]],
  ['torn', () => INTACT.subarray(0, 8.5 * MIB), []],
  ['corrupt in its last piece', () => flipped(INTACT.length - 1), []],
])('scans a large batch that is %s as if it had read all of it', (_, create, terms) => {
  const segment = create();
  expect(scanInPieces(segment)).toEqual({ ...scanSegment(segment), terms });
});

it.each([
  ['a wrong format', () => flipped(0)],
  ['a corrupt header', () => flipped(24)],
  ['room for further batches', () => Buffer.concat([INTACT, Buffer.alloc(MIB)])],
  ['the usual size', () => INTACT.subarray(0, 8 * MIB)],
])('leaves a segment with %s to the full scan', (_, create) => {
  expect(scanInPieces(create())).toBeUndefined();
});
