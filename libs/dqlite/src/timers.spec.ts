import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { alignedMs, performance, repeat } from './timers.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('runs polls that began at different times together, and each at its own rate', () => {
  const times = { fast: [], slow: [] };
  vi.advanceTimersByTime(40);
  const stops = [repeat(() => times.fast.push(performance.now()), 500)];
  vi.advanceTimersByTime(400);
  stops.push(repeat(() => times.slow.push(performance.now()), 1_000));

  vi.advanceTimersByTime(2_100);
  for (const stop of stops) stop();
  vi.advanceTimersByTime(2_000);

  expect(times).toEqual({ fast: [500, 1_000, 1_500, 2_000, 2_500], slow: [1_500, 2_500] });
});

it('lets a callback stop its own repetition', () => {
  const callback = vi.fn<() => void>(() => stop());
  const stop = repeat(callback, 250);
  vi.advanceTimersByTime(1_000);
  expect(callback).toHaveBeenCalledOnce();
});

it('waits for the next tick after a timer that fired slightly early', () => {
  vi.advanceTimersByTime(249);
  expect(alignedMs(250)).toBe(251);
});

it('keeps an interval that is no multiple of a tick', () => {
  vi.advanceTimersByTime(40);
  expect([0, 20, 300, Infinity].map(alignedMs)).toEqual([0, 20, 300, Infinity]);
});
