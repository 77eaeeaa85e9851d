import { describe, expect, it } from 'vitest';
import { checkSet, type SetOperation } from './set.js';

const add = (element: number, outcome: SetOperation['outcome'] = 'ok', began = 0): SetOperation => {
  const invocation = {
    client: 0,
    began,
    ended: began + 1,
    call: { kind: 'add', element },
  } as const;
  return outcome === 'ok'
    ? { ...invocation, outcome, result: null }
    : { ...invocation, outcome, reason: 'test' };
};
const read = (elements: number[], began = 10, mayBeStale = false): SetOperation => ({
  client: 1,
  began,
  ended: began + 1,
  call: { kind: 'read', mayBeStale },
  outcome: 'ok',
  result: elements,
});

describe('a set', () => {
  it.each<[string, SetOperation[]]>([
    ['with the acknowledged elements', [add(1), add(2), read([1, 2])]],
    ['with or without an unknown addition', [add(1, 'unknown'), read([1]), read([])]],
    ['without a failed addition', [add(1, 'failed'), read([])]],
    ['without an addition in progress', [add(1, 'ok', 9.5), read([])]],
    ['with an allowed stale read', [add(1), read([], 10, true)]],
  ])('is accepted %s', (_, history) => {
    expect(checkSet(history).violations).toEqual([]);
  });

  it.each<[string, RegExp, SetOperation[]]>([
    ['an acknowledged element is lost', /lost/, [add(1), add(2), read([1])]],
    ['an element is invented', /never added/, [add(1), read([1, 7])]],
    ['a failed addition is there', /failed/, [add(1, 'failed'), read([1])]],
    ['an element is there twice', /twice/, [add(1), read([1, 1])]],
    ['an element appears before its addition', /before/, [add(1, 'ok', 50), read([1])]],
    ['an allowed stale read invents an element', /never added/, [read([3], 10, true)]],
  ])('is rejected when %s', (_, what, history) => {
    expect(
      checkSet(history)
        .violations.map((it) => it.what)
        .join(),
    ).toMatch(what);
  });
});
