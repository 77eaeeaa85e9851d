import { expect, it } from 'vitest';
import { decideSuccessor, type Candidate } from './decide-successor.js';

/** `c1` is a voter and the leader. The others are `c2`, `c3`, ... */
function cluster(...others: readonly Partial<Candidate>[]): Candidate[] {
  return [{ isLeader: true }, ...others].map((member, at) => ({
    id: BigInt(at + 1),
    name: `c${at + 1}`,
    address: `10.0.0.${at + 1}:8443`,
    role: 'voter',
    isLeader: false,
    isAvailable: true,
    ...member,
  }));
}

const offline = { isAvailable: false };

it('chooses the named voter, or else one that is online', () => {
  expect(decideSuccessor(cluster({}, {}), 'c3').name).toBe('c3');
  expect(decideSuccessor(cluster(offline, { role: 'stand-by' }, {}), undefined).name).toBe('c4');
});

it('chooses the machine with the best rank if none is named', () => {
  const ranking = [{ id: 4n }, { id: 3n }, { id: 2n }];
  expect(decideSuccessor(cluster({}, {}, { isWitness: true }), undefined, ranking).name).toBe('c3');
});

it.each<[string | undefined, Candidate[], number, string]>([
  ['c9', cluster({}, {}), 404, 'There is no member "c9"; the members are c1, c2, c3'],
  ['', cluster({}, {}), 404, 'There is no member ""'],
  ['c1', cluster({}, {}), 409, '"c1" is already the leader; choose c2 or c3'],
  ['c2', cluster(offline, {}), 409, '"c2" is offline or shutting down; choose c3'],
  ['c4', cluster({}, {}, { role: 'stand-by' }), 409, '"c4" is a stand-by, and only a voter'],
  [undefined, cluster(), 409, 'the cluster has only one member'],
  ['c2', cluster({ role: 'spare' }), 409, 'add a third member first'],
  [undefined, cluster(offline, offline), 409, 'no other voter is online'],
  ['c1', [], 503, 'cannot reach a leader'],
])('rejects %j and says why (%#)', (name, members, status, text) => {
  expect(() => decideSuccessor(members, name)).toThrow(
    expect.objectContaining({ status, message: expect.stringContaining(text) }),
  );
});
