import { describe, expect, it } from 'vitest';
import { checkBank, type BankOperation } from './bank.js';

const RULES = { accounts: 3, total: 30 };
const read = (balances: number[]): BankOperation => ({
  client: 0,
  began: 0,
  ended: 1,
  call: { kind: 'read' },
  outcome: 'ok',
  result: balances,
});
const transfer: BankOperation = {
  client: 1,
  began: 0,
  ended: 1,
  call: { kind: 'transfer', form: 'transaction', id: 1, from: 0, to: 1, amount: 5 },
  outcome: 'unknown',
  reason: 'test',
};

const ledger = (ids: number[]): BankOperation => ({ ...read(ids), call: { kind: 'ledger' } });
/** A second transfer, which has seen the transfer `after`. */
const second = (isAccepted: boolean, after: number): BankOperation => ({
  ...transfer,
  call: { kind: 'transfer', form: 'transaction', id: 2, from: 0, to: 1, amount: 5 },
  outcome: 'ok',
  result: { isAccepted, after, hasOverlapped: true },
});

describe('a ledger', () => {
  it.each([
    [second(true, 1), [1, 2]],
    [second(true, 0), [2]],
    [second(false, 1), [1]],
    [second(false, 0), []],
  ])('is accepted whether or not an unknown transfer is in it (%#)', (operation, ids) => {
    expect(checkBank([transfer, operation, ledger(ids)], RULES).violations).toEqual([]);
  });

  it.each<[string, BankOperation, number[]]>([
    ['is lost', second(true, 1), [1]],
    ['never committed', second(false, 1), []],
    ['did not see', second(true, 0), [1, 2]],
    ['is in the ledger', second(false, 0), [2]],
    ['is in the ledger', { ...transfer, outcome: 'failed' }, [1]],
    ['twice', transfer, [1, 1]],
  ])('reports a violation: %s', (what, operation, ids) => {
    expect(checkBank([operation, ledger(ids)], RULES).violations[0]?.what).toContain(what);
  });
});

describe('a batch', () => {
  const batch = (isAccepted: boolean, amount: number): BankOperation => ({
    ...transfer,
    call: { kind: 'transfer', form: 'batch', id: 2, from: 0, to: 2, amount },
    outcome: 'ok',
    result: { isAccepted },
  });

  it('is accepted without a read, and counted', () => {
    const reads = [read([10, 10, 10]), read([5, 15, 10]), read([0, 15, 15])];
    expect(checkBank([transfer, batch(true, 5), ...reads, ledger([1, 2])], RULES)).toMatchObject({
      violations: [],
      figures: { 'batches committed': 1, 'batches rejected': 0 },
    });
    expect(checkBank([batch(false, 11), ledger([])], RULES).violations).toEqual([]);
  });

  it.each<[string, BankOperation[]]>([
    ['is lost', [batch(true, 5), ledger([])]],
    ['is in the ledger', [batch(false, 5), ledger([2])]],
    ['without sufficient funds', [transfer, batch(true, 6), ledger([1, 2])]],
    ['although its funds were sufficient', [batch(false, 0), ledger([])]],
    ['do not follow from the ledger', [batch(false, 5), read([5, 10, 15]), ledger([])]],
  ])('reports a violation: %s', (what, history) => {
    expect(checkBank(history, RULES).violations).toMatchObject([
      { what: expect.stringContaining(what) },
    ]);
  });
});

describe('a bank', () => {
  it.each([[[10, 10, 10]], [[0, 30, 0]]])('is accepted with %j', (balances) => {
    expect(checkBank([transfer, read(balances)], RULES).violations).toEqual([]);
  });

  it.each([
    ['holds 25', [5, 10, 10]],
    ['holds 35', [15, 10, 10]],
    ['overdrawn', [-5, 25, 10]],
    ['2 accounts', [20, 10]],
  ])('reports a violation: %s', (what, balances) => {
    expect(checkBank([transfer, read(balances)], RULES).violations[0]?.what).toContain(what);
  });
});

describe('joint accounts', () => {
  const rules = { accounts: 4, total: 40, isJoint: true };
  const withdraw = (id: number, from: number): BankOperation => ({
    ...transfer,
    call: { kind: 'transfer', form: 'added-writes', id, from, to: 2, amount: 15 },
  });

  it('accept one overdrawn account', () => {
    const history = [withdraw(1, 0), read([-5, 10, 25, 10]), ledger([1])];
    expect(checkBank(history, rules).violations).toEqual([]);
  });

  it('report write skew', () => {
    const history = [withdraw(1, 0), withdraw(2, 1), read([-5, -5, 40, 10]), ledger([1, 2])];
    expect(checkBank(history, rules).violations.map(({ what }) => what)).toEqual([
      'an account was overdrawn',
      'a transfer was committed without sufficient funds',
    ]);
  });
});
