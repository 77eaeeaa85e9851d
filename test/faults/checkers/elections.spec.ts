import { describe, expect, it } from 'vitest';
import { checkElections } from './elections.js';

describe('elections', () => {
  it.each([
    ['stall-follower', 0],
    ['stall-leader', 0],
    ['stall-leader', 1],
    ['partition-machines', 2],
    ['crash-leader', 3],
  ])('%s may cause %d', (fault, elections) => {
    expect(checkElections([{ faults: [fault], elections }]).violations).toEqual([]);
  });

  it.each([
    ['stall-follower', 1],
    ['stall-leader', 2],
    ['busy-processors', 1],
    ['partition-machines', 3],
    ['distance', 1],
  ])('%s must not cause %d', (fault, elections) => {
    expect(checkElections([{ faults: [fault], elections }]).violations).toHaveLength(1);
  });

  it('are not attributed to either of two simultaneous faults', () => {
    const step = { faults: ['stall-follower', 'crash-leader'], elections: 2 };
    expect(checkElections([step]).violations).toEqual([]);
  });
});
