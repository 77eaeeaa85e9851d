import { expect, it } from 'vitest';
import { violationsOf } from './shop-invariant.mjs';

const before = { balances: 1_000, amounts: 50, purchases: 10 };
const afterTwo = { balances: 990, amounts: 60, purchases: 12 };

it('accepts purchases that are paid, stored and acknowledged', () => {
  expect(violationsOf(before, afterTwo, 2)).toEqual([]);
});

it('reports a transaction that was applied in part', () => {
  expect(violationsOf(before, { ...afterTwo, balances: 985 }, 2)).toEqual([
    'the balances fell by 15, but the new purchases add up to 10',
  ]);
});

it.each([1, 3])('reports two stored purchases if %i were acknowledged', (acknowledged) => {
  expect(violationsOf(before, afterTwo, acknowledged)).toEqual([
    `${acknowledged} purchases were acknowledged, but 2 were stored`,
  ]);
});
