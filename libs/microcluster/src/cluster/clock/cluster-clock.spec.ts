import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ClusterClock } from './cluster-clock.js';

const HOUR_MS = 3_600_000;

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date', 'performance'] }));
afterEach(() => void vi.useRealTimers());

it("follows the local clock only while it agrees with the cluster's time", () => {
  const clock = new ClusterClock();
  const start = Date.now();
  const offset = start - performance.now();
  clock.update({ earliest: offset - 1_000, latest: offset });
  expect(clock.now().getTime()).toBe(start);
  vi.setSystemTime(start + HOUR_MS);
  vi.advanceTimersByTime(5_000);
  expect(clock.now().getTime()).toBe(start + 4_000);
  clock.update(undefined);
  expect(clock.now().getTime()).toBe(Date.now());
});

it('waits a day before it trusts an expiry that it has not observed', () => {
  const clock = new ClusterClock();
  const [beforeStart, soon] = [Date.now() - HOUR_MS, Date.now() + HOUR_MS];
  const obsolete = () => [beforeStart, soon].map((time) => clock.isObsolete(time));
  expect(obsolete()).toEqual([false, false]);
  vi.advanceTimersByTime(2 * HOUR_MS);
  expect(obsolete()).toEqual([false, true]);
  vi.setSystemTime(Date.now() + HOUR_MS);
  expect(obsolete()).toEqual([false, false]);
  vi.advanceTimersByTime(24 * HOUR_MS);
  expect(obsolete()).toEqual([true, true]);
});
