import { describe, expect, it } from 'vitest';
import { checkWaitingRemoval } from './decide-waiting-removal.js';

const lost = {
  name: 'c3',
  force: true,
  hasRow: true,
  isWithdrawing: false,
  blockedBy: ['c3'],
  isReachable: false,
};

describe('a removal while the database waits for an upgrade', () => {
  it.each([
    ['removes a lost member that blocks the upgrade, with force', {}],
    [
      'resumes an interrupted removal that has deleted the row',
      { hasRow: false, blockedBy: ['c2'] },
    ],
    [
      'removes a joiner that withdraws',
      { isWithdrawing: true, blockedBy: ['c2'], isReachable: true },
    ],
  ])('%s', (_what, differences) => {
    expect(checkWaitingRemoval({ ...lost, ...differences })).toBeUndefined();
  });

  it.each([
    ['a member that does not block the upgrade', { blockedBy: ['c2'] }, /does not block it/],
    [
      'a member that is running and could be upgraded',
      { isReachable: true },
      /upgrade it, or stop/,
    ],
    ['a lost member without force', { force: false }, /only be removed by force/],
  ])('rejects %s', (_what, differences, reason) => {
    expect(checkWaitingRemoval({ ...lost, ...differences })).toMatch(reason);
  });
});
