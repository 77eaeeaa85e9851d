/** Damages and tears the files of a real node, and checks what the next start concludes. */
import {
  cpSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { damageOf } from '../../src/native/damage.js';
import {
  assessDamage,
  discardDamage,
  findDamagedFiles,
  prepareLog,
} from '../../src/native/log-check/log-check.js';
import { raftCrc } from '../../src/native/raft-crc.js';
import { closedSegmentName, LOG_RECORD } from '../../src/native/raft-files.js';
import { InProcessNode } from '../../src/process/in-process-node.js';
import { TestCluster } from '../../src/app/app.fixture.js';
import {
  batchesIn,
  CLOSED,
  editFile,
  fileIn,
  filesIn,
  flipBit,
  OPEN,
  SNAPSHOT,
} from './damage.fixture.js';

const ROWS = 30;
const SECTOR = 512;

let cluster: TestCluster;
let address: string;
/** Two snapshots with the whole log, a closed segment after them, and an open one with the last five rows. */
let original: string;
/** The record from before the open segment, as a power cut can leave it. */
let staleRecord: Buffer;

beforeAll(async () => {
  cluster = await TestCluster.of(1, { snapshot: { threshold: 10, trailing: 100 } });
  const [{ app: first, directory }] = cluster.members;
  address = first.address;
  let rows = 0;
  const insertUpTo = async (app: typeof first, last: number) => {
    const client = app.client('test');
    await client.exec('CREATE TABLE IF NOT EXISTS t (body)');
    while (rows < last)
      await client.exec('INSERT INTO t VALUES (?)', [`row-${(rows += 1)}`.padEnd(3000, '.')]);
  };
  for (const snapshots of [1, 2]) {
    await insertUpTo(first, 10 * snapshots);
    await vi.waitUntil(() => filesIn(directory, SNAPSHOT).length === snapshots, 60_000);
  }
  await insertUpTo(first, ROWS - 5);
  await first.close();
  const { app } = await cluster.open(address, directory, {
    snapshot: { threshold: 100, trailing: 100 },
  });
  staleRecord = readFileSync(join(directory, LOG_RECORD));
  await insertUpTo(app, ROWS);
  original = cluster.directory();
  cpSync(directory, original, { recursive: true });
  // Most of an open segment is unused, and would only slow the tests down.
  for (const file of filesIn(original, OPEN)) truncateSync(file, 128 * 1024);
  await app.close();
});
afterAll(() => cluster?.[Symbol.asyncDispose]());

function copy(record: 'current' | 'stale' | 'none' = 'current'): string {
  const directory = cluster.directory();
  cpSync(original, directory, { recursive: true });
  if (record === 'stale') writeFileSync(join(directory, LOG_RECORD), staleRecord);
  if (record === 'none') rmSync(join(directory, LOG_RECORD));
  return directory;
}

const openSegment = (directory: string) => fileIn(directory, OPEN, 0);
const batch = (position: number) => batchesIn(readFileSync(openSegment(original))).at(position);
const listing = (directory: string) =>
  readdirSync(directory).map((name) => [name, statSync(join(directory, name)).size]);
const remove = (...files: string[]) => files.forEach((file) => rmSync(file));

/** Gives the batches from `position` on one stamp. By default, they then count as one write. */
function restamp(directory: string, position: number, stamp?: number): void {
  editFile(openSegment(directory), (bytes) => {
    for (const { start, data } of batchesIn(bytes).slice(position)) {
      stamp ??= bytes.readUIntLE(start + 25, 3);
      bytes.writeUIntLE(stamp, start + 25, 3);
      bytes.writeUInt32LE(raftCrc(bytes.subarray(start + 8, data)), start);
    }
  });
}

/** Starts libdqlite on the files. */
async function rowsIn(directory: string): Promise<unknown> {
  const { app } = await cluster.open(address, directory, { host: new InProcessNode() });
  try {
    return (await app.client('test').query('SELECT count(*) FROM t')).rows[0]?.[0];
  } finally {
    await app.close();
  }
}

type Change = (directory: string) => unknown;

describe('damage', () => {
  it.each<[string, Parameters<typeof copy>[0], Change, RegExp, number?]>([
    [
      'a flipped bit before a later write',
      'stale',
      (d) => flipBit(openSegment(d), 'row-28'),
      /open-1: its entry \d+ is corrupt/,
      27,
    ],
    [
      'a flipped bit in the last write',
      'current',
      (d) => flipBit(openSegment(d), 'row-30'),
      /open-1: the log ends at/,
      29,
    ],
    [
      'a bad header',
      'none',
      (d) => flipBit(openSegment(d), 0),
      /open-1: its header is corrupt/,
      25,
    ],
    [
      'a zeroed first block',
      'stale',
      (d) => editFile(openSegment(d), (b) => b.fill(0, 0, 4096)),
      /open-1: its entry/,
      25,
    ],
    [
      'a zeroed end',
      'current',
      (d) => editFile(openSegment(d), (b) => b.fill(0, batch(-2).start)),
      /the log ends at/,
      28,
    ],
    ['a missing open segment', 'current', (d) => remove(openSegment(d)), /the log ends at/, 25],
    [
      'a missing last closed segment',
      'stale',
      (d) => remove(fileIn(d, CLOSED)),
      /open-1: it does not continue the log/,
    ],
    [
      'a missing last segment after a graceful stop',
      'stale',
      (d) => remove(fileIn(d, CLOSED), ...filesIn(d, OPEN)),
      /the log ends at/,
    ],
    [
      'a flipped bit in a closed segment',
      'none',
      (d) => flipBit(fileIn(d, CLOSED), 'row-24'),
      /\d: it holds only/,
      23,
    ],
    [
      'a rotten snapshot without the log before it',
      'none',
      (d) => [flipBit(fileIn(d, SNAPSHOT)), remove(fileIn(d, CLOSED, -2))],
      /snapshot-.*checksum/,
    ],
    [
      'an open segment of version 0.3 behind a replaced log',
      'none',
      (d) => [restamp(d, 0, 0), remove(...filesIn(d, CLOSED).slice(-2))],
      /open-1: it does not continue the log/,
    ],
    [
      'a flipped bit in the term',
      'current',
      (d) => flipBit(join(d, 'metadata1'), 17),
      /metadata1: it does not have the vote/,
      ROWS,
    ],
    [
      'a flipped bit in the vote',
      'current',
      (d) => flipBit(join(d, 'metadata1'), 24),
      /metadata1: it does not have the vote/,
      ROWS,
    ],
  ])(
    'stops the node until an operator discards it: %s, record %s',
    async (_, record, change, message, rows) => {
      const directory = copy(record);
      change(directory);
      const before = listing(directory);

      expect(await rowsIn(directory).catch(damageOf)).toMatch(message);
      expect(findDamagedFiles(directory)[0]).toMatch(message);
      expect(listing(directory)).toEqual(before);

      discardDamage(directory);
      expect(await rowsIn(directory)).toSatisfy((found) =>
        rows === undefined ? found < 25 : found === rows,
      );
    },
  );

  it('is found at any byte before the last write, even with a stale record', async () => {
    const directory = copy('stale');
    const headers = [0, 1, 2].map((at) => fc.nat(39).map((byte) => batch(at).start - 8 + byte));
    await fc.assert(
      fc.property(fc.oneof(fc.nat(batch(-1).start - 1), ...headers), (offset) => {
        flipBit(openSegment(directory), offset);
        const damage = assessDamage(directory);
        flipBit(openSegment(directory), offset);
        expect(damage?.description).toContain('open-1');
      }),
      { numRuns: 60 },
    );
  });

  it.each<[string, (directory: string) => string]>([
    [
      'the newest snapshot',
      (d) => editFile(fileIn(d, SNAPSHOT), (bytes) => bytes.fill(0xff, 100, 200)),
    ],
    [
      "the newest snapshot's checksum",
      (d) => editFile(fileIn(d, SNAPSHOT), (b) => b.fill(0, b.length - 4)),
    ],
    ["the newest snapshot's configuration", (d) => flipBit(`${fileIn(d, SNAPSHOT)}.meta`, 40)],
    ['a segment that the snapshot covers', (d) => flipBit(fileIn(d, CLOSED, 1))],
  ])('loses nothing in %s', async (_, change) => {
    const directory = copy();
    const file = change(directory);

    expect(prepareLog(directory)).toEqual([expect.stringContaining(`${file}: `)]);
    expect(await rowsIn(directory)).toBe(ROWS);
  });

  it('in the older snapshot is found only by a verification', () => {
    const directory = copy();
    const file = flipBit(fileIn(directory, SNAPSHOT, 0));

    expect(findDamagedFiles(directory)).toEqual([`${file}: it does not match its checksum`]);
    expect(prepareLog(directory)).toEqual([]);
  });

  it.each([1, 33])('at byte %d of the record is harmless', async (offset) => {
    const directory = copy();
    flipBit(join(directory, LOG_RECORD), offset);

    expect(await rowsIn(directory)).toBe(ROWS);
  });
});

describe('a crash', () => {
  it('can tear any sectors of a write of several batches', async () => {
    const sectors = fc.array(fc.tuple(fc.nat(40), fc.constantFrom(0, 1, 0xa5)), { minLength: 1 });
    await fc.assert(
      fc.property(fc.constantFrom(0, -3), sectors, (position, torn) => {
        const directory = copy('stale');
        restamp(directory, position);
        const start = position === 0 ? 0 : batch(position).start;
        editFile(openSegment(directory), (bytes) => {
          for (const [sector, filler] of torn) {
            const at = start - (start % SECTOR) + sector * SECTOR;
            bytes.fill(filler, Math.max(start, at), at + SECTOR);
          }
        });
        expect(assessDamage(directory)).toBeUndefined();
      }),
      { numRuns: 40 },
    );
  });

  it.each<[string, Change, number]>([
    [
      'a write that has not extended its file',
      (d) => truncateSync(openSegment(d), batch(-1).end - 100),
      29,
    ],
    [
      'a segment with room for half a header',
      (d) => truncateSync(openSegment(d), batch(-1).end + 8),
      ROWS,
    ],
    [
      'a first write without its first sector',
      (d) => [restamp(d, 0), editFile(openSegment(d), (b) => b.fill(0, 0, SECTOR))],
      25,
    ],
    [
      'a torn write whose data is a copy of a segment',
      (d) => editFile(openSegment(d), (b) => b.copy(b, batch(-1).data, 0, batch(2).end)),
      29,
    ],
  ])('can leave %s', async (_, change, rows) => {
    const directory = copy('stale');
    change(directory);

    expect(await rowsIn(directory)).toBe(rows);
    expect(filesIn(directory, /^corrupt/)).toEqual([]);
  });

  it('can leave the segments of a build without stamps', async () => {
    const directory = copy('none');
    restamp(directory, 0, 0);

    expect(await rowsIn(directory)).toBe(ROWS);
  });

  it("can leave a log that the leader's snapshot has replaced, which is deleted", () => {
    const directory = copy('none');
    remove(...filesIn(directory, CLOSED).slice(-2), openSegment(directory));

    expect(prepareLog(directory)).toEqual([]);
    expect(filesIn(directory, CLOSED)).toEqual([]);
  });

  it('can leave the copy of a truncation, but not with later appends', () => {
    const directory = copy('stale');
    const segment = fileIn(directory, CLOSED);
    const [first = 0n, last = 0n] = basename(segment).split('-').map(BigInt);
    const [bytes, closed] = [readFileSync(segment), filesIn(directory, CLOSED)];
    writeFileSync(
      join(directory, closedSegmentName(first, last - 1n)),
      bytes.subarray(0, batchesIn(bytes).at(-1)?.start),
    );
    expect(() => prepareLog(directory)).toThrow('it overlaps with');

    remove(openSegment(directory));
    expect(prepareLog(directory)).toEqual([]);
    expect(filesIn(directory, CLOSED)).toEqual(closed);
  });
});
