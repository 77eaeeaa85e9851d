import { describe, expect, it } from 'vitest';
import { Random } from '../random.js';
import { schedule, type FaultStep } from './schedule.js';

const NAMES = ['a', 'b', 'c', 'd'];

function take(count: number, seed: number, last?: string): FaultStep[] {
  const steps = schedule(new Random(seed), NAMES, last);
  return Array.from({ length: count }, () => steps.next().value);
}

describe('a schedule', () => {
  it('depends only on the seed', () => {
    expect(take(50, 7)).toEqual(take(50, 7));
    expect(take(50, 7)).not.toEqual(take(50, 8));
  });

  it('uses every fault before it repeats one', () => {
    const order = take(50, 1).flatMap(({ faults }) => faults);
    for (let at = 0; at + NAMES.length <= order.length; at += NAMES.length) {
      expect(order.slice(at, at + NAMES.length).toSorted()).toEqual(NAMES);
    }
  });

  it('pairs some faults', () => {
    const sizes = new Set(take(50, 1).map(({ faults }) => faults.length));
    expect([...sizes].toSorted()).toEqual([1, 2]);
  });

  it('begins the given fault after the other one of its pair', () => {
    const positions = (last?: string) =>
      take(200, 1, last)
        .filter(({ faults }) => new Set(faults).size === 2 && faults.includes('a'))
        .map(({ faults }) => faults.indexOf('a'));
    expect(positions()).toContain(0);
    expect(positions('a')).toEqual(positions().map(() => 1));
  });
});
