import { expect, it } from 'vitest';
import { chooseLeader, limitObjection } from './decide-repair.js';

const NOW = new Date('2027-01-10');
const repairs = (hoursAgo: number[], node?: string) =>
  hoursAgo.map((hours) => ({ time: NOW.getTime() - hours * 3_600_000, damage: '', node }));

it.each([
  ['three new copies in a day', repairs([1, 2, 23], '7'), 'wait'],
  ['two in a day', repairs([1, 2, 25], '7'), undefined],
  ['three replaced files', repairs([1, 2, 3]), undefined],
  [
    'three under a clock that was years ahead',
    repairs([-90_000, -90_001, -90_002], '7'),
    undefined,
  ],
])('limits the repairs after %s', (_, history, kind) => {
  expect(limitObjection(history, NOW)?.kind).toBe(kind);
});

const [A, B] = ['10.0.0.1:9000', '10.0.0.2:9000'];
const knows = (leader: string) =>
  ({
    name: 'a',
    address: A,
    kind: 'report',
    report: { leader, failure: '', running: false },
  }) as const;
const go = { name: 'b', address: B, kind: 'unsupported' } as const;
const waits = (reason: string) => ({ kind: 'wait', reason: expect.stringContaining(reason) });

it.each([
  ['a Go follower', [knows(A), go], { kind: 'leader', address: A }],
  ['a Go leader', [knows(B), go], waits('Transfer leadership')],
  ['only Go members', [go], waits('a Go member')],
  ['no leader', [knows(''), go], waits('have no leader')],
])('chooses the leader with %s', (_, findings, expected) => {
  expect(chooseLeader(findings)).toEqual(expected);
});
