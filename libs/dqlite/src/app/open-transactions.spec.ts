import { afterEach, expect, it, vi } from 'vitest';
import { OpenTransactions } from './open-transactions.js';

afterEach(() => {
  vi.useRealTimers();
});

it('reports overlapping and consecutive transactions as one', () => {
  vi.useFakeTimers();
  const reports: boolean[] = [];
  const { changed } = new OpenTransactions((isOpen) => reports.push(isOpen));

  for (const isOpen of [true, true, false, false, true]) changed(isOpen);
  vi.runAllTimers();
  expect(reports).toEqual([true]);

  changed(false);
  vi.runAllTimers();
  expect(reports).toEqual([true, false]);
});
