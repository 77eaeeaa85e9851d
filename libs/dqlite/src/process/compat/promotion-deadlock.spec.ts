/** In which cases a vote is given in another node's name. */
import { expect, it } from 'vitest';
import type { EngineView } from './local-node.js';
import { knowsNoOtherVoter, pairOf } from './promotion-deadlock.js';

const NOBODY = { id: 0n, address: '' };

/** What a node says that knows `votes.length` members, of which those with `true` vote. */
function view(leader: EngineView['leader'], ...votes: boolean[]): EngineView {
  const members = votes.map((isVoter, at) => ({
    id: BigInt(at + 1),
    address: `m${at + 1}`,
    isVoter,
  }));
  return { leader, members };
}

it('concerns two voters without a leader, of which the node is one', () => {
  expect(pairOf(view(NOBODY, true, false, true), 'm3')).toMatchObject({
    self: { id: 3n },
    other: { id: 1n },
  });
});

it.each([
  ['while somebody leads', view({ id: 2n, address: 'm2' }, true, true), 'm1'],
  ['where a third one votes', view(NOBODY, true, true, true), 'm1'],
  ['where it votes alone', view(NOBODY, true, false), 'm1'],
  ['where it has no vote itself', view(NOBODY, true, true, false), 'm3'],
  ['before it is a member', view(NOBODY), 'm1'],
])('does not concern a node %s', (_case, own, address) => {
  expect(pairOf(own, address)).toBeUndefined();
});

it.each([
  ['has never heard of its vote', view(NOBODY, true, false), true],
  ['still takes the first for the leader', view({ id: 1n, address: 'm1' }, true, false), true],
  ['has an empty log', view(NOBODY), true],
  ['knows of its vote', view(NOBODY, true, true), false],
  ['votes alone', view(NOBODY, false, true), false],
  ['follows another leader', view({ id: 3n, address: 'm3' }, true, false), false],
])('asks the other node, which %s', (_case, other, isUnheard) => {
  expect(knowsNoOtherVoter(other, 'm1')).toBe(isUnheard);
});
