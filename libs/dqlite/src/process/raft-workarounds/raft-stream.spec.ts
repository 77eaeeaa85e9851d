import { describe, expect, it } from 'vitest';
import { grantedVote, preamble } from './raft-messages.js';
import { RaftStream } from './raft-stream.js';

const words = (...values: readonly (bigint | number)[]) =>
  Buffer.from(BigUint64Array.from(values, BigInt).buffer);

const SELF = preamble({ id: 7n, address: '127.0.0.1:9001' });
/** Recorded from libdqlite, which can leave the last word of a header uninitialized. */
const HEARTBEAT = words(1, 48, 1, 5, 1, 5, 0, 0x78755700337466n);
const ENTRIES = Buffer.concat([
  words(1, 80, 1, 0, 0, 2, 2, 1, 0x2800000003n, 1, 0x4000000003n, 0),
  Buffer.alloc(0x28 + 0x40, 5),
]);
const SNAPSHOT = Buffer.concat([
  words(5, 72, 1, 80, 1, 5, 16, 1, 2, 4096, 0x44),
  Buffer.alloc(4096, 1),
]);
const MESSAGES = [HEARTBEAT, ENTRIES, grantedVote(3n, true), SNAPSHOT, HEARTBEAT];

describe('RaftStream', () => {
  it.each([1, 7, 16, 100, 5000])('finds the messages in chunks of %i bytes', (size) => {
    const all = Buffer.concat([SELF, ...MESSAGES]);
    const stream = new RaftStream();
    const starts: number[] = [];
    for (let at = 0; at < all.length; at += size) {
      starts.push(...stream.read(all.subarray(at, at + size)).map((start) => at + start));
    }

    let next = SELF.length;
    const wanted = MESSAGES.map(({ length }) => (next += length) - length);
    expect(starts).toEqual(wanted);
    expect(stream.preamble).toEqual(SELF);
    expect(stream.isUnknownFormat).toBe(false);
  });

  it('recognizes a snapshot', () => {
    const stream = new RaftStream();
    stream.read(Buffer.concat([SELF, HEARTBEAT]));
    expect(stream.isSnapshot).toBe(false);
    stream.read(SNAPSHOT.subarray(0, 1000));
    expect(stream.isSnapshot).toBe(true);
    stream.read(Buffer.concat([SNAPSHOT.subarray(1000), HEARTBEAT]));
    expect(stream.isSnapshot).toBe(true);
    stream.read(HEARTBEAT);
    expect(stream.isSnapshot).toBe(false);
  });

  it.each([
    ['a message of an unknown type', words(9, 8, 1)],
    ['an oversized header', words(3, 2n ** 40n)],
    ['more entries than the header can hold', words(1, 40, 1, 0, 0, 2, 1000)],
  ])('stops parsing after %s', (_what, message) => {
    const stream = new RaftStream();
    expect(stream.read(Buffer.concat([SELF, message]))).toEqual([SELF.length]);
    expect(stream.isUnknownFormat).toBe(true);
    expect(stream.read(HEARTBEAT)).toEqual([]);
  });
});
