import { expect, it } from 'vitest';
import { LeadershipTracker } from './leadership-tracker.js';

const round = (leader: string) => ({
  isLeader: false,
  leader,
  members: [
    { id: 1n, address: 'a', role: 'voter' as const },
    { id: 2n, address: 'b', role: 'spare' as const },
  ],
});

it('counts leader changes, excluding the first leader and periods without one', () => {
  const watch = new LeadershipTracker();
  for (const leader of ['', 'a', 'a', '', 'a']) watch.recordLeader(leader);
  expect(watch.leaderChanges).toBe(0);
  watch.recordRound(round('b'));
  watch.recordLeader('');
  watch.recordRound(round('a'));
  expect(watch.leaderChanges).toBe(2);
  expect([...watch.members]).toEqual([
    ['a', 'voter'],
    ['b', 'spare'],
  ]);
});
