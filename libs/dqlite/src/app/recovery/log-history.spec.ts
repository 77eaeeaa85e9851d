/** Log comparison on Raft files that are built byte by byte, for layouts that real nodes rarely produce on demand. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { raftCrc } from '../../native/raft-crc.js';
import { hasEntriesMissingFrom, readLogHistory, type LogHistory } from './log-history.js';

/** A number is a command with that term. A string is a configuration with term 1, as a recovery writes it. */
type Entry = number | string;
type Files = Record<string, Buffer>;

function batch(entry: Entry): Buffer {
  const bytes = Buffer.alloc(40);
  bytes.writeBigUInt64LE(1n, 8);
  bytes.writeBigUInt64LE(BigInt(typeof entry === 'number' ? entry : 1), 16);
  bytes.writeUInt8(typeof entry === 'number' ? 1 : 3, 24);
  bytes.writeUInt32LE(8, 28);
  bytes.write(String(entry), 32);
  bytes.writeUInt32LE(raftCrc(bytes.subarray(8, 32)), 0);
  bytes.writeUInt32LE(raftCrc(bytes.subarray(32)), 4);
  return bytes;
}

function segment(...entries: Entry[]): Buffer {
  return Buffer.concat([Buffer.from([1, 0, 0, 0, 0, 0, 0, 0]), ...entries.map(batch)]);
}

function closed(first: number, ...entries: Entry[]): Files {
  const range = [first, first + entries.length - 1].map((n) => String(n).padStart(16, '0'));
  return { [range.join('-')]: segment(...entries) };
}

function snapshot(term: number, index: number): Files {
  const name = `snapshot-${term}-${index}-1`;
  return { [name]: Buffer.alloc(0), [`${name}.meta`]: Buffer.alloc(0) };
}

/** A log from its bootstrap entry on, so the first of `entries` has index 2. */
const log = (...entries: Entry[]): Files => closed(1, 'boot', ...entries);

async function historyOf(files: Files): Promise<LogHistory> {
  const directory = await mkdtemp(join(tmpdir(), 'log-history-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  for (const [name, bytes] of Object.entries(files)) await writeFile(join(directory, name), bytes);
  return readLogHistory(directory);
}

describe('the position of a log', () => {
  it.each<[string, Files, [number, number]]>([
    ['is 0 without Raft files', { 'dqlite-lock': Buffer.alloc(0) }, [0, 0]],
    ['is the position of the last entry', log(1, 2, 2), [2, 4]],
    ['ignores repeated recoveries', { ...log(3), ...closed(3, 'a'), ...closed(4, 'b') }, [3, 2]],
    ['ignores a recovery in term 1', { ...log(1), ...closed(3, 'a') }, [1, 2]],
    ['includes entries after a recovery', log(3, 'a', 4), [4, 4]],
    ['includes open segments', { ...log(2), 'open-9': segment(2), 'open-10': segment(3) }, [3, 4]],
    ['ignores a preallocated segment', { ...log(2), 'open-1': Buffer.alloc(4096) }, [2, 2]],
    ['ends before a torn write', { ...log(2), 'open-1': segment(2, 3).fill(0, 80) }, [2, 3]],
    ['comes from the snapshot if there are no segments', snapshot(5, 90), [5, 90]],
    ['ignores a recovery after a snapshot', { ...snapshot(5, 90), ...closed(91, 'a') }, [5, 90]],
    ['continues after a snapshot', { ...snapshot(5, 90), 'open-1': segment(5) }, [5, 91]],
    ['ignores segments behind the snapshot', { ...log(2), ...snapshot(5, 90) }, [5, 90]],
    ['ignores an unfinished snapshot', { ...log(2), 'snapshot-5-90-1': Buffer.alloc(0) }, [2, 2]],
    ['ignores an interrupted truncation', { ...log(2), ...log(2, 2, 2) }, [2, 4]],
    [
      'takes the index of a damaged segment from its name',
      { ...log(2), '0000000000000003-0000000000000009': Buffer.from('damaged') },
      [2, 9],
    ],
  ])('%s', async (_name, files, [term, index]) => {
    expect((await historyOf(files)).position).toEqual({ term: BigInt(term), index: BigInt(index) });
  });
});

describe('comparing two logs', () => {
  type Verdict = 'equal' | 'first is newer' | 'diverged';
  it.each<[string, Verdict, Files, Files]>([
    ['a log and its recovered copy', 'equal', log(2, 2), log(2, 2, 'a', 'a')],
    ['two recoveries of the same log', 'equal', log(2, 'a'), log(2, 'b')],
    ['a snapshot and the log that it covers', 'equal', snapshot(2, 3), log(2, 2, 'a')],
    ['any log and an empty one', 'first is newer', log(1, 'a'), {}],
    ['one more entry in the same term', 'first is newer', log(2, 2), log(2, 'a')],
    ['one more entry in term 1', 'first is newer', log(1, 1), log(1, 'a', 'a', 'a')],
    ['a higher term and an uncommitted tail', 'first is newer', log(2, 3, 'a'), log(2, 2, 2, 2)],
    ['joins in term 1', 'first is newer', log(1, 'j', 1, 'k', 1, 'a'), log(1, 'j', 1)],
    ['a shared earlier recovery', 'first is newer', log(2, 'a', 3, 3), log(2, 'a', 3, 'b')],
    ['a member that missed a recovery', 'first is newer', log(2, 2, 'a', 3, 'b'), log(2)],
    ['a snapshot past the other log', 'first is newer', snapshot(2, 90), log(2, 'a')],
    [
      'a compacted recovery',
      'first is newer',
      { ...snapshot(3, 90), ...closed(80, 3) },
      log(2, 'a', 3),
    ],
    [
      'a log that starts with a recovery',
      'first is newer',
      { ...snapshot(3, 5), ...closed(3, 'a', 3, 3) },
      log(2),
    ],
    ['a stale log that continued in a later term', 'diverged', log(2, 'a', 3), log(2, 2, 2)],
    ['a stale log that continued in its term', 'diverged', log(2, 'a', 2), log(2, 2, 2, 2, 'b')],
    ['equal positions after two recoveries', 'diverged', log(2, 'a', 2), log(2, 'b', 2)],
  ])('%s: %s', async (_name, verdict, firstFiles, secondFiles) => {
    const [first, second] = [await historyOf(firstFiles), await historyOf(secondFiles)];
    expect(hasEntriesMissingFrom(first, second)).toBe(verdict !== 'equal');
    expect(hasEntriesMissingFrom(second, first)).toBe(verdict === 'diverged');
  });
});
