import { expect, it } from 'vitest';
import { movedMembers } from './moved-members.js';

const c1 = { name: 'c1', address: '10.0.0.1:8443' };
const c2 = { name: 'c2', address: '10.0.0.2:8443' };
const c2Moved = { name: 'c2', address: '10.0.0.2:9443' };

it('a member has moved if the Raft configuration and the trust store agree against the table', () => {
  expect(movedMembers([c1, c2], [c1, c2Moved], [c1, c2Moved])).toEqual([c2Moved]);
});

it.each([
  ['the trust store is behind', [c1, c2Moved], [c1, c2], [c1, c2Moved]],
  ['all agree', [c1, c2], [c1, c2], [c1, c2]],
  ['the member is not in the table', [c1], [c1, c2Moved], [c1, c2Moved]],
  ['the member is not in the Raft configuration', [c1, c2], [c1, c2Moved], [c1]],
  [
    'another member has its former address by now',
    [c1, { ...c2Moved, name: 'c3' }, c2],
    [c1, c2Moved],
    [c1, c2Moved],
  ],
])('no member has moved if %s', (_, rows, trusted, nodes) => {
  expect(movedMembers(rows, trusted, nodes)).toEqual([]);
});
