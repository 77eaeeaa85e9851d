/** Tests when a node concludes that it was removed. */
import { describe, expect, it } from 'vitest';
import { Absence } from './absence.js';

describe("absence from the leader's member list", () => {
  it.each([
    [[[0, true]], false, 'it is listed'],
    [[[0, false]], false, 'one check proves nothing'],
    [
      [
        [0, false],
        [999, false],
      ],
      false,
      'a stale leader may still be responding',
    ],
    [
      [
        [0, false],
        [1000, false],
      ],
      true,
      'no leader lists it anymore',
    ],
    [
      [
        [0, false],
        [900, true],
        [1000, false],
        [1900, false],
      ],
      false,
      'it was listed in between',
    ],
  ] as const)('%j -> removed: %s (%s)', (observations, expected, _why) => {
    const absence = new Absence(1000);
    let isRemoved = false;
    for (const [now, isListed] of observations) isRemoved = absence.observe(isListed, now);
    expect(isRemoved).toBe(expected);
  });
});
