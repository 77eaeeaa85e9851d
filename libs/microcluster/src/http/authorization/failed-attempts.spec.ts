import { expect, it } from 'vitest';
import { FailedAttempts, WINDOW_MS } from './failed-attempts.js';

it('counts each source separately, until the window ends', () => {
  const attempts = new FailedAttempts();
  const counts = [
    attempts.add('10.0.0.1', 0),
    attempts.add('10.0.0.2', 1),
    attempts.add('10.0.0.1', WINDOW_MS - 1),
    attempts.add('10.0.0.1', WINDOW_MS),
  ];
  expect(counts).toEqual([1, 1, 2, 1]);
});

it('counts an IPv6 /64 as one source', () => {
  const attempts = new FailedAttempts();
  const sources = ['fd00::1', 'fd00::a:b:c:d', 'fd00:0:0:1::1', 'fe80::1%eth0'];
  expect(sources.map((source) => attempts.add(source, 0))).toEqual([1, 2, 1, 1]);
});

it('counts the sources beyond its capacity together', () => {
  const attempts = new FailedAttempts();
  const counts = Array.from({ length: 300 }, (_, at) =>
    attempts.add(`10.0.${at >> 8}.${at & 255}`, 0),
  );
  expect(counts.at(-1)).toBe(44);
});
