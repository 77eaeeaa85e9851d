import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { confirmedLeader, type NodeReport } from './position-poll.js';
import { ReadRequirements } from './read-requirements.js';

const at = (index: number, term = 1) => ({
  term,
  index,
  entryTerm: term,
  isLeader: true,
  nodeId: 1n,
  configurationIndex: 1,
});

describe('ReadRequirements', () => {
  it('covers every observation, invalidation and bound', async () => {
    const step = fc.tuple(
      fc.constantFrom('observe', 'confirm', 'confirm', 'reach', 'invalidate'),
      fc.nat(5),
      fc.nat(30),
    );
    // One entry is committed at each instant, so an index is also a time.
    const property = fc.property(fc.array(step, { maxLength: 100, size: 'max' }), (steps) => {
      const requirements = new ReadRequirements();
      let [required, confirmedAt, invalidatedAt] = [0, -Infinity, -Infinity];
      for (const [now, [action, lag, bound]] of steps.entries()) {
        if (action === 'observe') {
          requirements.observe(at(now - lag));
          required = Math.max(required, now - lag);
        } else if (action === 'confirm') {
          confirmedAt = Math.max(confirmedAt, now - lag);
          requirements.confirm(confirmedAt, at(confirmedAt));
        } else if (action === 'reach') requirements.reached(now - lag);
        else requirements.invalidate((required = invalidatedAt = now));

        const position = requirements.positionFor(now - bound);
        expect(position !== undefined).toBe(confirmedAt >= Math.max(now - bound, invalidatedAt));
        expect(position?.index ?? Infinity).toBeGreaterThanOrEqual(Math.max(required, now - bound));
      }
    });
    await fc.assert(property, { seed: 1 });
  });

  it('lets a copy that stays behind answer reads with a large bound', () => {
    const requirements = new ReadRequirements();
    for (let now = 1; now <= 100; now++) {
      requirements.confirm(now, at(now));
      requirements.reached(Math.min(now, 10));
    }

    expect([0, 100].map((time) => requirements.positionFor(time)?.index)).toEqual([10, 100]);
  });

  it('keeps the term of an entry together with its index', () => {
    const requirements = new ReadRequirements();
    requirements.confirm(0, at(9, 2));
    requirements.observe({ ...at(5, 1), term: 3 });

    expect(requirements.positionFor(0)).toMatchObject({ term: 3, index: 9, entryTerm: 2 });
  });
});

describe('confirmedLeader', () => {
  const members = ['a', 'b', 'c', 'd'].map(
    (address) => ({ id: 0n, address, role: address === 'd' ? 'stand-by' : 'voter' }) as const,
  );
  const report = (address: string, term?: number, isLeader = false): NodeReport => ({
    address,
    members,
    position: term === undefined ? undefined : { ...at(1, term), isLeader },
  });

  it.each([
    ['a voter in its term', [report('b', 2)], 'a'],
    ['no other node', [], undefined],
    ['a stand-by', [report('d', 2)], undefined],
    ['a voter in a later term', [report('b', 3)], undefined],
    ['a voter on another build', [report('b')], undefined],
    ['its successor and a voter', [report('b', 3, true), report('c', 3)], 'b'],
  ])('decides on a leader with %s', (_, others, expected) => {
    expect(confirmedLeader([report('a', 2, true), ...others])?.address).toBe(expected);
  });
});
