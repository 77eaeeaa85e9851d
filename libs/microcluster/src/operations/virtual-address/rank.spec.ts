import { expect, it } from 'vitest';
import { StaleStateError } from '../../errors/stale-state-error.js';
import { RANK_CHECKS, rankOf } from './rank.js';

const stale = new StaleStateError('stale');
const empty = new StaleStateError('never applied', { hasData: false });
const dead = new Error('dead');

/** The only one of these checks that version 0.3 has, in its configuration and in its daemon. */
const RELEASED = { path: '/readyz?application', weight: -25 };
const released = RANK_CHECKS.filter(({ path }) => path === RELEASED.path);

const priority = (errors, checks) =>
  checks.reduce((sum, { rank, weight }) => (rankOf(errors) <= rank ? sum : sum + weight), 100);

// A member of version 0.3 has the priority 75 after any failure, whether it serves or not.
it.each([
  ['current data', 100, 100, []],
  ['stale data', 95, 100, [stale]],
  ['possibly no data', 90, 100, [stale, empty]],
  ['a closed database', 65, 75, undefined],
  ['a dead service', 60, 75, [dead]],
  ['stale data and a dead service', 60, 75, [stale, dead]],
  ['two failures', 55, 75, [dead, undefined]],
  ['three failures', 50, 75, [dead, dead, dead]],
])(
  'gives a member with %s the priority %i, or %i with the configuration of 0.3',
  (_, current, earlier, errors) => {
    expect([priority(errors, RANK_CHECKS), priority(errors, released)]).toEqual([current, earlier]);
  },
);

it('adds only checks that a live daemon of 0.3 passes', () => {
  expect(RANK_CHECKS.filter(({ path }) => !path.startsWith('/livez?'))).toMatchObject([RELEASED]);
});
