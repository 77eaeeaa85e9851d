/** Tests the decisions that replace a lost leader. */
import { expect, it } from 'vitest';
import { defeatsSince, hasLostLeader, candidatesFor } from './lost-leader.js';

const members = [
  { id: 3n, address: '10.0.0.3:1', isVoter: true },
  { id: 2n, address: '10.0.0.2:1', isVoter: true },
  { id: 4n, address: '10.0.0.4:1', isVoter: false },
  { id: 1n, address: '10.0.0.1:1', isVoter: true },
];

it('lists the other voters in an order that all members agree on', () => {
  const leader = { id: 7n, address: '10.0.0.2:1' };

  expect(candidatesFor(leader, members)).toEqual(['10.0.0.1:1', '10.0.0.3:1']);
  expect(candidatesFor(leader, members.toReversed())).toEqual(['10.0.0.1:1', '10.0.0.3:1']);
});

it('lists no candidates while there is no leader, because an election is in progress', () => {
  expect(candidatesFor({ id: 0n, address: '' }, members)).toEqual([]);
});

it('counts the candidates that were denied a vote', () => {
  const first = { term: 3n, candidate: 9n };
  const refused = { term: 5n, candidate: 0n };

  expect(defeatsSince(first, refused, refused)).toBe(2);
});

it.each([
  ['no candidate has campaigned', { term: 3n, candidate: 0n }, { term: 3n, candidate: 0n }],
  ['the vote may not be written yet', { term: 3n, candidate: 0n }, { term: 4n, candidate: 0n }],
  ['a candidate got the vote', { term: 4n, candidate: 8n }, { term: 4n, candidate: 8n }],
])('counts none while %s', (_why, before, now) => {
  expect(defeatsSince({ term: 3n, candidate: 0n }, before, now)).toBe(0);
});

it.each([
  ['refused', { isConnected: false, isSilent: false }, true],
  ['refused', { isConnected: true, isSilent: false }, false],
  ['refused', { isConnected: true, isSilent: true }, true],
  ['unreachable', { isConnected: false, isSilent: false }, false],
  ['unreachable', { isConnected: true, isSilent: true }, true],
  ['resigned', { isConnected: true, isSilent: false }, true],
  ['leads', { isConnected: false, isSilent: true }, false],
] as const)(
  'after the probe result %s with %o, counts the leader as lost: %s',
  (probe, facts, isLost) => {
    expect(hasLostLeader({ probe, ...facts })).toBe(isLost);
  },
);
