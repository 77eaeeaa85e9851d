import { expect, it } from 'vitest';
import { decideWakeup } from './decide-wakeup.js';

const IDLE = [
  ['a', 1],
  ['b', 1],
  ['c', 1],
  ['d', 5],
] as const;
const LAST = { newest: 7, checkAt: 120, failures: 0 };

const decide = (demand, last?, now = 100) =>
  decideWakeup({ excess: 1, first: 7, newest: 9, ...demand }, last, IDLE, now, 20);

it.each([
  [0, []],
  [1, ['d']],
  [5, ['d']],
  [7, ['d', 'c', 'b']],
  [9, 'all'],
  [Infinity, 'all'],
])('wakes the most recently idle workers that %d jobs need', (excess, members) => {
  expect(decide({ excess }).members).toEqual(members);
});

it('gives a woken worker time to claim', () => {
  expect(decide({}, LAST, 119)).toEqual({ members: [], wakeup: LAST });
});

it('wakes a worker for a new job at once if the earlier jobs have started', () => {
  expect(decide({ first: 8 }, { ...LAST, failures: 3 })).toEqual({
    members: ['d'],
    wakeup: { newest: 9, checkAt: 120, failures: 0 },
  });
});

it('doubles the number of workers while a job keeps waiting, and then wakes all', () => {
  let wakeup;
  const counts = [100, 120, 140, 160].map((now) => {
    const decision = decide({}, wakeup, now);
    wakeup = decision.wakeup;
    return decision.members === 'all' ? 'all' : decision.members.length;
  });
  expect(counts).toEqual([1, 2, 4, 'all']);
});
