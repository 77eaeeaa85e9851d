/** Tests the conditions for casting a vote in another node's name. */
import { expect, it } from 'vitest';
import type { NodeView } from './local-node.js';
import { knowsNoOtherVoter, pairOf } from './promotion-deadlock.js';

const NO_LEADER = { id: 0n, address: '' };

/** The view of a node that knows `votes.length` members. A member is a voter if its element is `true`. */
function view(leader: NodeView['leader'], ...votes: boolean[]): NodeView {
  const members = votes.map((isVoter, at) => ({
    id: BigInt(at + 1),
    address: `m${at + 1}`,
    isVoter,
  }));
  return { leader, members };
}

it('applies to a node that is one of two voters without a leader', () => {
  expect(pairOf(view(NO_LEADER, true, false, true), 'm3')).toMatchObject({
    self: { id: 3n },
    other: { id: 1n },
  });
});

it.each([
  ['while there is a leader', view({ id: 2n, address: 'm2' }, true, true), 'm1'],
  ['if there is a third voter', view(NO_LEADER, true, true, true), 'm1'],
  ['if it is the only voter', view(NO_LEADER, true, false), 'm1'],
  ['if it is not a voter', view(NO_LEADER, true, true, false), 'm3'],
  ['before it is a member', view(NO_LEADER), 'm1'],
])('does not apply to a node %s', (_case, own, address) => {
  expect(pairOf(own, address)).toBeUndefined();
});

it.each([
  ['never received its promotion', view(NO_LEADER, true, false), true],
  ['still considers the first node the leader', view({ id: 1n, address: 'm1' }, true, false), true],
  ['has an empty log', view(NO_LEADER), true],
  ['knows of its promotion', view(NO_LEADER, true, true), false],
  ['is the only voter', view(NO_LEADER, false, true), false],
  ['follows another leader', view({ id: 3n, address: 'm3' }, true, false), false],
])('checks the other node, which %s', (_case, other, isUnaware) => {
  expect(knowsNoOtherVoter(other, 'm1')).toBe(isUnaware);
});
