/** The checksum of Raft's segments: CRC-32 with polynomial 0x04c11db7, most significant bit first, starting at 0. */

const POLYNOMIAL = 0x04c11db7;
/**
 * Bytes processed per step (slicing-by-8). Speed matters: segments are megabytes long, and are read before a node
 * starts.
 */
const STEP = 8;

/** One lookup table for each byte of a step. The table for the last byte comes first. */
const TABLES = tables();

function tables(): Int32Array {
  const all = new Int32Array(256 * STEP);
  for (let byte = 0; byte < 256; byte += 1) {
    let crc = byte << 24;
    for (let bit = 0; bit < 8; bit += 1) crc = crc < 0 ? (crc << 1) ^ POLYNOMIAL : crc << 1;
    all[byte] = crc;
  }
  for (let at = 256; at < all.length; at += 1) {
    const before = all[at - 256] ?? 0;
    all[at] = (before << 8) ^ (all[before >>> 24] ?? 0);
  }
  return all;
}

/**
 * The checksum of `bytes`, as an unsigned 32-bit number.
 *
 * @param before the checksum of the preceding bytes
 */
export function raftCrc(bytes: Uint8Array, before = 0): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  // Always within the table.
  const of = (table: number, byte: number): number => TABLES[table * 256 + byte] ?? 0;
  let crc = before | 0;
  let at = 0;
  for (; at + STEP <= bytes.length; at += STEP) {
    const first = view.getInt32(at) ^ crc;
    const second = view.getInt32(at + 4);
    crc =
      of(7, first >>> 24) ^
      of(6, (first >>> 16) & 255) ^
      of(5, (first >>> 8) & 255) ^
      of(4, first & 255) ^
      of(3, second >>> 24) ^
      of(2, (second >>> 16) & 255) ^
      of(1, (second >>> 8) & 255) ^
      of(0, second & 255);
  }
  for (; at < bytes.length; at += 1) crc = (crc << 8) ^ of(0, (crc >>> 24) ^ (bytes[at] ?? 0));
  return crc >>> 0;
}
