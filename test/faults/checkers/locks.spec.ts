import { describe, expect, it } from 'vitest';
import { checkLocks, type LocksOperation, type LockStep } from './locks.js';

const increment = (
  holder: number,
  outcome: LocksOperation['outcome'] = 'ok',
  began = 0,
): LocksOperation => {
  const call = { kind: 'increment', lock: 'a', holder } as const;
  const invocation = { client: 0, began, ended: began + 1, call };
  return outcome === 'ok'
    ? { ...invocation, outcome, result: null }
    : { ...invocation, outcome, reason: '503 LEASE_LOST test' };
};
const table = (...steps: LockStep[]): LocksOperation => ({
  client: 1,
  began: 10,
  ended: 11,
  call: { kind: 'read' },
  outcome: 'ok',
  result: steps,
});
const step =
  (kind: LockStep['step']) =>
  (holder: number, value: number, token = holder, lock = 'a'): LockStep => ({
    lock,
    holder,
    token,
    step: kind,
    value,
  });
const [read, write] = [step('read'), step('write')];

describe('a lock', () => {
  it.each<[string, LocksOperation[]]>([
    [
      'with one holder after another',
      [increment(1), increment(2), table(read(1, 0), write(1, 1), read(2, 1), write(2, 2))],
    ],
    ['with a takeover', [increment(1, 'failed'), table(read(1, 0), read(2, 0), write(2, 1))]],
    [
      'with or without an unknown write',
      [increment(1, 'unknown'), increment(2, 'unknown'), table(read(1, 0), write(1, 1))],
    ],
    ['without a write in progress', [increment(1, 'ok', 9.5), table()]],
    [
      'with a simultaneous holder of another lock',
      [table(read(1, 0), read(2, 0, 2, 'b'), write(1, 1), write(2, 1, 2, 'b'))],
    ],
  ])('is accepted %s', (_, history) => {
    expect(checkLocks(history)).toMatchObject({ violations: [], undecided: [] });
  });

  it.each<[string, RegExp, LocksOperation[]]>([
    ['a former holder commits', /interleave/, [table(read(1, 0), read(2, 0), write(1, 1))]],
    ['a later holder has a lower token', /backwards/, [table(read(1, 0, 5), read(2, 0, 4))]],
    ['two holders share a token', /same fencing token/, [table(read(1, 0, 5), read(2, 0, 5))]],
    [
      'a holder reads a stale value',
      /counter is 0 instead of 1/,
      [table(read(1, 0), write(1, 1), read(2, 0))],
    ],
    ['the first steps are missing', /counter is 1 instead of 0/, [table(read(2, 1))]],
    ['an acknowledged write is missing', /lost/, [increment(1), table(read(1, 0))]],
    ['a failed write is there', /failed/, [increment(1, 'failed'), table(read(1, 0), write(1, 1))]],
  ])('is rejected when %s', (_, what, history) => {
    expect(checkLocks(history).violations).toContainEqual(
      expect.objectContaining({ what: expect.stringMatching(what) }),
    );
  });

  it('is undecided without a read', () => {
    expect(checkLocks([increment(1)]).undecided).toEqual(['no final read']);
  });

  it('counts holders, takeovers and rejections', () => {
    const history = [
      increment(1, 'failed'),
      table(read(1, 0), read(2, 0), write(2, 1), read(3, 1)),
    ];
    expect(checkLocks(history).figures).toEqual({
      holders: 3,
      takeovers: 1,
      'former holders rejected': 1,
    });
  });
});
