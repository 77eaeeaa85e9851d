import { expect, it } from 'vitest';
import { raftCrc } from './raft-crc.js';

/** A bitwise reference implementation. */
function remainder(bytes: Uint8Array): number {
  let crc = 0;
  for (const byte of bytes) {
    crc ^= byte << 24;
    for (let bit = 0; bit < 8; bit += 1) crc = crc < 0 ? (crc << 1) ^ 0x04c11db7 : crc << 1;
  }
  return crc >>> 0;
}

it.each([0, 1, 7, 8, 9, 64, 1001])('matches the reference for %d unaligned bytes', (length) => {
  const bytes = Buffer.from(Array.from({ length: length + 3 }, (_, at) => (at * 167 + 13) % 256));
  expect(raftCrc(bytes.subarray(3))).toBe(remainder(bytes.subarray(3)));
});

it('matches the standard check value for 123456789', () => {
  expect(raftCrc(Buffer.from('123456789'))).toBe(0x89a1897f);
});
