import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { generateNodeId } from './node-id.js';
import { snapshotsFor } from './snapshot-interval.js';

const KB = 1024;
const MB = 1024 * KB;

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'snapshots-'));
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

/** Creates a sparse file. */
function make(name: string, size: number): void {
  writeFileSync(path.join(directory, name), '');
  truncateSync(path.join(directory, name), size);
}

function makeSegment(first: number, last: number, entry: number): void {
  const [from, to] = [first, last].map((index) => String(index).padStart(16, '0'));
  make(`${from}-${to}`, (last - first + 1) * entry);
}

function makeSnapshot(size: number): void {
  make('snapshot-1-100-1', size);
  make('snapshot-1-100-1.meta', 100);
}

describe('the snapshot interval', () => {
  it.each([
    ['an empty directory', 0, 0, 1365],
    ['10 MB, small rows', 10 * MB, 12 * KB, 1365],
    ['1 GB, small rows', 1024 * MB, 12 * KB, 21_845],
    ['1 GB, rows of 1 MB', 1024 * MB, MB, 256],
    ['little data, rows of 200 kB', MB, 200 * KB, 82],
    ['32 GB', 32 * 1024 * MB, 4 * KB, 65_536],
    ['rows of 100 MB', 1024 * MB, 100 * MB, 64],
  ])('follows from the data size: %s', (_what, database, entry, entries) => {
    if (database > 0) makeSnapshot(database);
    if (entry > 0) makeSegment(101, 200, entry);
    expect(snapshotsFor(directory, 0n)).toEqual({ threshold: entries, trailing: entries });
  });

  it('ignores a single large transaction and an incomplete snapshot', () => {
    makeSegment(1, 1, 500 * MB);
    makeSegment(2, 900, 12 * KB);
    make('open-1', 8 * MB);
    make('snapshot-1-900-1', 700 * MB);
    expect(snapshotsFor(directory, 0n).threshold).toBe(1365);
  });

  it('differs between nodes, so that a quorum does not write snapshots at the same time', () => {
    const ids = Array.from({ length: 9 }, (_, at) => generateNodeId(`10.0.0.${at}:8443`));
    const intervals = ids.map((id) => snapshotsFor(directory, id).threshold);
    expect(new Set(intervals).size).toBeGreaterThan(6);
    for (const interval of intervals) {
      expect(interval).toBeGreaterThanOrEqual(1365);
      expect(interval).toBeLessThanOrEqual(2048);
    }
  });
});
