import { expect, it } from 'vitest';
import { summarize } from './summary.js';

function summaryOf(
  members,
  online,
  voters,
  votersOnline,
  { hasLeader = true, upgrade = null } = {},
) {
  const needed = Math.floor(voters / 2) + 1;
  const hasQuorum = hasLeader && votersOnline >= needed;
  const { tone, state, outlook } = summarize({
    initialized: true,
    upgrade,
    quorum: {
      members,
      online,
      voters,
      voters_online: votersOnline,
      needed,
      has_quorum: hasQuorum,
      tolerated: hasQuorum ? votersOnline - needed : 0,
    },
  });
  return `${tone}: ${state} ${outlook}`;
}

it.each([
  [[3, 3, 3, 3], 'good: 3 of 3 members online. One more can fail.'],
  [[3, 2, 3, 2], 'warning: 2 of 3 members online. The next failure stops the cluster.'],
  [[3, 1, 3, 1], 'critical: 1 of 3 members online. The cluster has no quorum.'],
  [
    [3, 3, 3, 3, { hasLeader: false }],
    'critical: 3 of 3 members online. The cluster has no leader.',
  ],
  [[1, 1, 1, 1], 'info: 1 of 1 member online. The next failure stops the cluster.'],
  [[2, 2, 1, 1], 'info: 2 of 2 members online. A voter failure stops the cluster.'],
  [[5, 4, 3, 3], 'warning: 4 of 5 members online. One more can fail.'],
  [[5, 4, 3, 3, { upgrade: { members: [] } }], 'info: 4 of 5 members online. One more can fail.'],
])('summarizes %j as "%s"', (state, summary) => {
  expect(summaryOf(...state)).toBe(summary);
});
