import { afterEach, expect, it, vi } from 'vitest';
import { JitteredDelay } from './contention.js';

const deferralAmong = (members) =>
  new JitteredDelay({ trustedMembers: Array.from({ length: members }) });
const draw = (...values) => {
  const random = vi.spyOn(Math, 'random');
  for (const value of values) random.mockReturnValueOnce(value);
};
afterEach(() => vi.restoreAllMocks());

it('defers nothing in a cluster of three', () => {
  const deferral = deferralAmong(3);
  expect(deferral.remainingMs(1, 100, 40)).toBe(40);
  expect(deferral.remainingMs(1, 140)).toBe(0);
});

it('keeps its delay for the same work, and counts it from when the work is due', () => {
  const deferral = deferralAmong(13);
  draw(0.5, 0.9);
  expect(deferral.remainingMs(1, 0, 2_000)).toBe(7_000);
  expect(deferral.remainingMs(1, 3_000)).toBe(4_000);
  expect(deferral.remainingMs(1, 7_000)).toBe(0);
});

it('counts its delay from now if a step of the clock has made the work due', () => {
  const deferral = deferralAmong(13);
  draw(0.5);
  expect(deferral.remainingMs(1, 0, 3_600_000)).toBe(3_605_000);
  expect(deferral.remainingMs(1, 1_000)).toBe(5_000);
  expect(deferral.remainingMs(1, 6_000)).toBe(0);
});

it('draws a new delay for other work, and for a further attempt', () => {
  const deferral = deferralAmong(13);
  draw(0.1, 0.2, 0.3);
  expect(deferral.remainingMs(1, 0)).toBe(1_000);
  expect(deferral.remainingMs(2, 1_000)).toBe(2_000);
  expect(deferral.remainingMs(2, 3_000)).toBe(0);
  expect(deferral.remainingMs(2, 3_000)).toBe(3_000);
});
