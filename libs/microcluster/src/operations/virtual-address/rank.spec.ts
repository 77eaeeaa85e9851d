import { expect, it } from 'vitest';
import { StaleStateError } from '../../errors/stale-state-error.js';
import { RANK_CHECKS, rankOf } from './rank.js';

const stale = new StaleStateError('stale');
const empty = new StaleStateError('never applied', { hasData: false });
const dead = new Error('dead');

const priority = (errors) =>
  RANK_CHECKS.reduce((sum, { rank, weight }) => (rankOf(errors) <= rank ? sum : sum + weight), 100);

it.each([
  ['current data', 100, []],
  ['stale data', 95, [stale]],
  ['possibly no data', 90, [stale, empty]],
  ['a closed database', 65, undefined],
  ['a dead service', 60, [dead]],
  ['stale data and a dead service', 60, [stale, dead]],
  ['two failures', 55, [dead, undefined]],
  ['three failures', 50, [dead, dead, dead]],
])('gives a member with %s the priority %i', (_, expected, errors) => {
  expect(priority(errors)).toBe(expected);
});
