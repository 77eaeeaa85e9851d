import { expect, it } from 'vitest';
import { requireUsableSchema } from './restore-versions.js';

const versionsOf = (version) => new Map(version === undefined ? [] : [['a', version]]);

/** The cluster has version 2 of the feature. */
const restoring =
  ({ backup, expands = [], local, other }) =>
  () =>
    requireUsableSchema(
      {
        versions: versionsOf(backup),
        expansions: expands.map((version) => ({ owner: 'a', version, name: `Expand${version}` })),
        source: 'The backup',
      },
      versionsOf(local),
      {
        applied: versionsOf(2),
        expansions: [],
        members: [{ name: 'n2', versions: versionsOf(other) }],
      },
    );

it.each([
  { backup: 2, other: 2 },
  { backup: 0 },
  { backup: 1, local: 2, other: 3 },
  { backup: 2, expands: [2], local: 1, other: 2 },
  { backup: 1, local: 1, other: 1 },
])('accepts %j', (facts) => {
  expect(restoring(facts)).not.toThrow();
});

it.each([
  [{ backup: 1, other: 2 }, 'restore it on n2'],
  [{ backup: 1, local: 1, other: 2 }, 'restore it on n2'],
  [{ backup: 3, local: 3, other: 2 }, 'n2 knows only version 2'],
  [{ backup: 4, expands: [4], local: 2 }, 'this release knows only version 2'],
])('rejects %j', (facts, reason) => {
  expect(restoring(facts)).toThrow(reason);
});
