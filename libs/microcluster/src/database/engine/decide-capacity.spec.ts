import { expect, it } from 'vitest';
import { isRejected, newCopyFits } from './decide-capacity.js';

const MIB = 2 ** 20;

it.each([
  { needed: 350, available: 400, rejected: [] },
  { needed: 398, available: 400, rejected: ['insert'] },
  { needed: 430, available: 400, rejected: ['insert'] },
  { needed: 450, available: 400, rejected: ['insert', 'update'] },
  { needed: 450, available: Infinity, rejected: [] },
])(
  'rejects $rejected if $needed of $available MiB are needed',
  ({ needed, available, rejected }) => {
    const usage = { needed: needed * MIB, available: available * MIB };
    expect((['insert', 'update'] as const).filter((change) => isRejected(change, usage))).toEqual(
      rejected,
    );
  },
);

it.each([
  { when: 'rows were deleted', needed: 140, capacity: 250, fits: true },
  { when: 'the data is still too large', needed: 3500, capacity: 3000, fits: false },
  { when: 'another program has filled the disk', needed: 4, capacity: 90, fits: false },
])('decides on a new copy when $when', ({ needed, capacity, fits }) => {
  expect(newCopyFits({ needed: needed * MIB, available: Infinity }, capacity * MIB, 80 * MIB)).toBe(
    fits,
  );
});
