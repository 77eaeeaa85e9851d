import { expect, it } from 'vitest';
import { checkChanges, reconciledRows } from './changes.js';

const table = { 1: 10, 2: 20 };

it('accepts copies that equal the table', () => {
  expect(checkChanges([{ table, copies: { cache: { ...table } } }])).toMatchObject({
    violations: [],
    undecided: [],
  });
  expect(checkChanges([]).undecided).toHaveLength(1);
});

it.each([
  [{ 1: 10 }, 'row 2: 20 in the table, none in the copy'],
  [{ 1: 10, 2: 19 }, 'row 2: 20 in the table, 19 in the copy'],
  [{ ...table, 3: 30 }, 'row 3: none in the table, 30 in the copy'],
])('rejects the copy %j, even if a later one is right', (cache, evidence) => {
  const { violations } = checkChanges([
    { table, copies: { cache } },
    { table, copies: { cache: table } },
  ]);

  expect(violations).toEqual([
    { what: 'in comparison 1, cache has 1 wrong rows', evidence: [evidence] },
  ]);
});

it("orders the runs of a reconciler by time, whichever member's file has them", () => {
  const run = (id, value, at) => ({ kind: 'reconciled', member: 'c1', id, value, at }) as const;

  expect(reconciledRows([run(1, 11, 4), run(2, null, 3), run(1, 10, 1), run(2, 20, 2)])).toEqual({
    1: 11,
  });
});
