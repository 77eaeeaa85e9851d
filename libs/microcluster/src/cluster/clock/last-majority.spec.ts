import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { LastMajority } from './last-majority.js';

const NOW = Date.parse('2030-01-01');
const YEAR = 365 * 86_400;
let path: string;

beforeEach(async () => {
  path = await mkdtemp(join(tmpdir(), 'majority-'));
  return () => rm(path, { recursive: true });
});

/** Returns a function that takes each clock's error, and returns the bounds of the result's, all in seconds. */
async function startMember() {
  const majority = new LastMajority({ path });
  await majority.load();
  return async (clocks: Record<string, number>) => {
    const at = (error: number) => ({ earliest: NOW + error * 1e3, latest: NOW + error * 1e3 });
    const readings = new Map(Object.entries(clocks).map(([name, error]) => [name, at(error)]));
    const { earliest, latest } = majority.decide(readings);
    await majority.record(readings, ['b', 'w']);
    return [earliest, latest].map((time) => Math.round((time - NOW) / 1e3) + 0);
  };
}

it.each([-100, -45, -30.5, 45, YEAR])(
  'keeps the time against a clock that is off by %d s, also after a restart',
  async (w) => {
    const compare = await startMember();
    await compare({ a: 0, b: 0, w });
    expect(await compare({ a: 0, w })).toEqual([0, 0]);
    expect(await (await startMember())({ a: 0, w })).toEqual([0, 0]);
  },
);

it('keeps the time with two clocks against two, and with three different clocks', async () => {
  const compare = await startMember();
  await compare({ a: 0, b: 0, c: 0, v: -100, w: -100 });
  expect(await compare({ a: 0, b: 0, v: -100, w: -100 })).toEqual([0, 0]);
  expect(await (await startMember())({ a: 0, b: 0, v: -100, w: -100 })).toEqual([0, 0]);
  expect(await compare({ a: 0, v: -200, w: -100 })).toEqual([0, 0]);
});

it('ignores a clock that is stepped during the tie', async () => {
  const compare = await startMember();
  await compare({ a: 0, w: -20 });
  expect(await compare({ a: 0, w: -40 })).toEqual([0, 0]);
  expect(await (await startMember())({ a: 0, w: -40 })).toEqual([0, 0]);
});

it('follows a new majority, and gives up a time that no clock shows', async () => {
  const compare = await startMember();
  await compare({ a: 0, b: 0, w: 0 });
  expect(await compare({ a: 0, b: 100, w: 100 })).toEqual([100, 100]);
  expect(await compare({ a: 0, w: 200 })).toEqual([0, 200]);
});

it('does not trust a clock that has changed during the restart', async () => {
  const compare = await startMember();
  await compare({ a: 0, b: 0, w: -100 });
  expect(await (await startMember())({ a: YEAR, w: -100 })).toEqual([-100, YEAR]);
});

it('prefers neither of two clocks that drift apart', async () => {
  const compare = await startMember();
  for (let w = 0; w < 90; w += 1) expect(await compare({ a: 0, w })).toEqual([0, w]);
});

it('does not count the only plausible clock as a majority', async () => {
  const compare = await startMember();
  await compare({ a: YEAR, w: -30 * YEAR });
  expect(await compare({ a: YEAR, w: 0 })).toEqual([0, YEAR]);
});

it('writes nothing while the clocks agree, and retries a failed write', async () => {
  const compare = await startMember();
  await compare({ a: 0, b: 1, w: -1 });
  expect(await readdir(path)).toEqual([]);
  await rm(path, { recursive: true });
  await compare({ a: 0, b: 0, w: -100 });
  await mkdir(path);
  await compare({ a: 0, b: 0, w: -100 });
  expect(await readdir(path)).toEqual(['clocks.json']);
});
