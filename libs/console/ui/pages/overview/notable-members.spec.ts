import { expect, it } from 'vitest';
import { membersWithMeters, membersWithTiles } from './notable-members.js';

/** The overview of `n9`, in a healthy cluster with three voters. @param changes by member name */
function overviewOf(size, changes = {}) {
  const members = Array.from({ length: size }, (_, at) => ({
    name: `n${at + 1}`,
    role: at < 3 ? 'voter' : 'spare',
    status: 'online',
    memory: { available: 1_000 + at },
    ...changes[`n${at + 1}`],
  }));
  return { member: 'n9', leader: 'n1', members, quorum: { has_quorum: true } };
}

const namesOf = (members) => members.map(({ name }) => name).join(' ');

it('shows every member of a small cluster, in order', () => {
  const overview = overviewOf(5, { n5: { memory: { available: 1 } } });
  expect(namesOf(membersWithTiles(overview))).toBe('n1 n2 n3 n4 n5');
  expect(namesOf(membersWithMeters(overview))).toBe('n1 n2 n3 n4 n5');
});

it('leaves out only the healthy spares of a large cluster', () => {
  const overview = overviewOf(50, { n20: { status: 'offline' }, n30: { role: 'stand-by' } });
  expect(namesOf(membersWithTiles(overview))).toBe('n1 n2 n3 n9 n20 n30');
});

it('shows the members of a large cluster that have the least memory', () => {
  const overview = overviewOf(50, { n1: { memory: null }, n40: { memory: { available: 1 } } });
  expect(namesOf(membersWithMeters(overview))).toBe('n40 n2 n3 n4 n5 n6 n7');
});
