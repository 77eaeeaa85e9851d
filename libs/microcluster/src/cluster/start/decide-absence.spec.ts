import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isRemovedBy, type PeerVerdict } from './decide-absence.js';

const verdict = fc.constantFrom<PeerVerdict>('accepts', 'refuses', 'unclear');

describe('whether the cluster removed this member', () => {
  it.each<[PeerVerdict[], boolean]>([
    [[], false],
    [['refuses'], true],
    [['unclear'], false],
    [['refuses', 'unclear'], false],
    [['refuses', 'refuses'], true],
    [['refuses', 'refuses', 'unclear'], false],
    [['refuses', 'refuses', 'unclear', 'unclear'], false],
    [['refuses', 'refuses', 'refuses', 'unclear'], true],
    [['refuses', 'refuses', 'refuses', 'accepts'], false],
  ])('%j: %s', (verdicts, expected) => {
    expect(isRemovedBy(verdicts)).toBe(expected);
  });

  it('is false if any member accepts this one, or if none rejects it', () => {
    fc.assert(
      fc.property(fc.array(verdict, { maxLength: 12 }), (verdicts) => {
        fc.pre(verdicts.includes('accepts') || !verdicts.includes('refuses'));
        expect(isRemovedBy(verdicts)).toBe(false);
      }),
    );
  });

  it('is true only if more than half of the other members reject this one', () => {
    fc.assert(
      fc.property(fc.array(verdict, { minLength: 2, maxLength: 12 }), (verdicts) => {
        const refusals = verdicts.filter((one) => one === 'refuses').length;
        fc.pre(isRemovedBy(verdicts));
        expect(refusals * 2).toBeGreaterThan(verdicts.length);
      }),
    );
  });
});
