import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isRejectedBy, type PeerVerdict } from './detect-removal.js';

const verdict = fc.constantFrom<PeerVerdict>('accepts', 'rejects', 'unclear');

describe('whether the cluster removed this member', () => {
  it.each<[PeerVerdict[], boolean]>([
    [[], false],
    [['rejects'], true],
    [['unclear'], false],
    [['rejects', 'unclear'], false],
    [['rejects', 'rejects'], true],
    [['rejects', 'rejects', 'unclear'], false],
    [['rejects', 'rejects', 'unclear', 'unclear'], false],
    [['rejects', 'rejects', 'rejects', 'unclear'], true],
    [['rejects', 'rejects', 'rejects', 'accepts'], false],
  ])('%j: %s', (verdicts, expected) => {
    expect(isRejectedBy(verdicts)).toBe(expected);
  });

  it('is false if any member accepts this one, or if none rejects it', async () => {
    await fc.assert(
      fc.property(fc.array(verdict, { maxLength: 12 }), (verdicts) => {
        fc.pre(verdicts.includes('accepts') || !verdicts.includes('rejects'));
        expect(isRejectedBy(verdicts)).toBe(false);
      }),
    );
  });

  it('is true only if more than half of the other members reject this one', async () => {
    await fc.assert(
      fc.property(fc.array(verdict, { minLength: 2, maxLength: 12 }), (verdicts) => {
        const rejections = verdicts.filter((verdict) => verdict === 'rejects').length;
        fc.pre(isRejectedBy(verdicts));
        expect(rejections * 2).toBeGreaterThan(verdicts.length);
      }),
    );
  });
});
