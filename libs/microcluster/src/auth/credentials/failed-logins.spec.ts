import { expect, it } from 'vitest';
import { FailedLogins } from './failed-logins.js';

function recorded(failures: FailedLogins, sources: string[]): number {
  return sources.filter((source) => failures.add(source, 0) !== undefined).length;
}

it('limits each source separately, and counts the omitted failures in the next entry', () => {
  const failures = new FailedLogins();
  expect(recorded(failures, Array(8).fill('a'))).toBe(5);
  expect(failures.add('b', 0)).toBe(3);
  expect(failures.add('a', 600_000)).toBe(0);
});

it('limits all sources together', () => {
  const sources = Array.from({ length: 100 }, (_, at) => `10.0.0.${at}`);
  expect(recorded(new FailedLogins(), sources)).toBe(25);
});
