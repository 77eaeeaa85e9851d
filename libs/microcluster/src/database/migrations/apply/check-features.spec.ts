import { expect, it } from 'vitest';
import { nextEpoch } from '../../tables/database-epoch.js';
import { checkFeatures } from './check-features.js';

const check = (local, stored, others) =>
  checkFeatures(
    new Map(Object.entries(local)),
    Object.entries(stored).map(([name, version]) => ({ name, version })),
    Object.entries(others).map(([member, version]) => ({ member, feature: 'a', version })),
  );

it('proceeds with a new feature, without a feature, and after a rollback', () => {
  expect(check({ a: 2 }, {}, {})).toEqual({ kind: 'proceed' });
  expect(check({}, { a: 2 }, { n2: 2 })).toEqual({ kind: 'proceed' });
  expect(check({ a: 1 }, { a: 1 }, { n2: 2 })).toEqual({ kind: 'proceed' });
});

it('waits only for the members that have an older version of a pending feature', () => {
  expect(check({ a: 2 }, { a: 1 }, { n2: 1, n3: 2, n4: 3 })).toEqual({
    kind: 'wait',
    blockedBy: ['n2'],
  });
  expect(check({ a: 1, b: 2 }, { a: 1, b: 1 }, { n2: 1 })).toEqual({ kind: 'proceed' });
});

it('is behind a database with a newer version', () => {
  expect(check({ a: 1 }, { a: 2 }, { n2: 2 })).toMatchObject({ kind: 'behind', newer: ['n2'] });
});

it('advances the epoch whatever the clock says', () => {
  const clocks = [0, 1_800_000_000, 8e12].map((seconds) => new Date(seconds * 1_000));
  expect(clocks.map((now) => nextEpoch(10, now))).toEqual([3_610, 1_800_000_000, 8e9]);
});
