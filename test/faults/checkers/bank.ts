/**
 * Checks the bank workload. Transfers move money between accounts, so every read of all accounts must show the same
 * total. A transfer that reads reports the last entry of the ledger that it saw, so the final ledger shows whether a
 * result rests on a commit that was lost.
 */
import type { Operation } from '../history/operation.js';
import { verdict, type Verdict, type Violation } from './violation.js';

/** A `batch` only writes. A `reading-batch` first reads the ledger. The last two forms are optimistic transactions. */
export type TransferForm =
  | 'transaction'
  | 'batch'
  | 'reading-batch'
  | 'added-writes'
  | 'direct-write';

export type BankCall =
  | {
      readonly kind: 'transfer';
      readonly form: TransferForm;
      /** Unique, and above 0. */
      readonly id: number;
      readonly from: number;
      readonly to: number;
      readonly amount: number;
    }
  | { readonly kind: 'read' | 'ledger' };

export interface Receipt {
  /** Whether the funds were sufficient. If not, the callback has thrown, or the batch has missed `expectAffected`. */
  readonly isAccepted: boolean;
  /** The last transfer in the ledger when the transaction began, or 0. Missing if no read was returned. */
  readonly after?: number | undefined;
  /** Whether it began while another transaction of its member was waiting for its outcome. */
  readonly hasOverlapped?: boolean | undefined;
  /** How often the callback of an optimistic transaction ran. */
  readonly attempts?: number | undefined;
}

/** A read returns the balances by account. `ledger` runs after all transfers, and returns their IDs in commit order. */
export type BankResult = readonly number[] | Receipt;
export type BankOperation = Operation<BankCall, BankResult>;

export interface BankRules {
  readonly accounts: number;
  /** The accounts start with equal shares of it. */
  readonly total: number;
  /** Whether the accounts 0 and 1 share their funds, and so on. One of them may then be overdrawn, but not their sum. */
  readonly isJoint?: boolean;
}

function fundsOf(balances: readonly number[], account: number, { isJoint }: BankRules): number {
  return (balances[account] ?? 0) + (isJoint ? (balances[account ^ 1] ?? 0) : 0);
}

export function checkBank(history: readonly BankOperation[], rules: BankRules): Verdict {
  const receipts = history.flatMap((operation) => receiptOf(operation) ?? []);
  const batches = history
    .filter(({ call }) => call.kind === 'transfer' && call.form.endsWith('batch'))
    .flatMap((operation) => receiptOf(operation) ?? []);
  const violations = [...checkBalances(history, rules), ...checkLedger(history, rules)];
  const counts = {
    transfers: receipts.filter(({ isAccepted }) => isAccepted).length,
    rejected: receipts.filter(({ isAccepted }) => !isAccepted).length,
  };
  if (rules.isJoint) {
    const repeated = receipts.filter(({ attempts = 1 }) => attempts > 1).length;
    return verdict(violations, { ...counts, 'with several attempts': repeated });
  }
  return verdict(violations, {
    ...counts,
    'batches committed': batches.filter(({ isAccepted }) => isAccepted).length,
    'batches rejected': batches.filter(({ isAccepted }) => !isAccepted).length,
    'began during a pending commit': receipts.filter(({ hasOverlapped }) => hasOverlapped).length,
    'with unconfirmed reads': history.filter(
      (it) => it.outcome === 'failed' && it.reason.includes('READS_UNCONFIRMED'),
    ).length,
  });
}

function receiptOf(operation: BankOperation): Receipt | undefined {
  return operation.outcome === 'ok' && 'isAccepted' in operation.result
    ? operation.result
    : undefined;
}

function checkLedger(history: readonly BankOperation[], rules: BankRules): Violation[] {
  const final = history.findLast(({ call, outcome }) => call.kind === 'ledger' && outcome === 'ok');
  if (final?.outcome !== 'ok' || 'isAccepted' in final.result) return [];
  const ledger = [0, ...final.result];
  const positions = new Map(ledger.map((id, at) => [id, at]));
  const violations: Violation[] = [];
  if (positions.size < ledger.length) {
    violations.push({ what: 'the ledger has a transfer twice', evidence: [] });
  }
  for (const operation of history) {
    const { call, client, began, outcome } = operation;
    if (call.kind !== 'transfer' || outcome === 'unknown') continue;
    const receipt = receiptOf(operation);
    const what =
      call.amount === 0 && receipt?.isAccepted === false
        ? 'a transfer was rejected although its funds were sufficient'
        : contradiction(receipt, positions.get(call.id), positions);
    const result = receipt ? JSON.stringify(receipt) : outcome;
    const evidence = [
      `client ${client}, ${began.toFixed(1)} ms: ${call.form} ${call.id}, ${result}`,
    ];
    if (what !== undefined) violations.push({ what, evidence });
  }
  return [...violations, ...replayLedger(history, final.result, rules)];
}

/** Each transfer in the ledger must have had its funds, and each read must show the balances after one of them. */
function replayLedger(
  history: readonly BankOperation[],
  ledger: readonly number[],
  rules: BankRules,
): Violation[] {
  const { accounts, total } = rules;
  const transfers = new Map(
    history.flatMap(({ call }) => (call.kind === 'transfer' ? [[call.id, call]] : [])),
  );
  const balances = Array.from({ length: accounts }, () => total / accounts);
  const states = new Set([balances.join()]);
  const violations: Violation[] = [];
  for (const { form, id, from, to, amount } of ledger.flatMap((it) => transfers.get(it) ?? [])) {
    const funds = fundsOf(balances, from, rules);
    if (funds < amount) {
      const evidence = [`${form} ${id} took ${amount} of ${funds}`];
      violations.push({ what: 'a transfer was committed without sufficient funds', evidence });
    }
    balances[from] = (balances[from] ?? 0) - amount;
    balances[to] = (balances[to] ?? 0) + amount;
    states.add(balances.join());
  }
  for (const read of history) {
    if (read.call.kind !== 'read' || read.outcome !== 'ok' || 'isAccepted' in read.result) continue;
    if (states.has(read.result.join())) continue;
    const evidence = [`client ${read.client}, ${read.began.toFixed(1)} ms: ${read.result.join()}`];
    violations.push({ what: 'the balances do not follow from the ledger', evidence });
  }
  return violations;
}

/** @param receipt undefined if the transfer has failed */
function contradiction(
  receipt: Receipt | undefined,
  position: number | undefined,
  positions: ReadonlyMap<number, number>,
): string | undefined {
  if (receipt?.isAccepted !== true) {
    if (position !== undefined) return 'a failed or rejected transfer is in the ledger';
    if (receipt?.after === undefined || positions.has(receipt.after)) return undefined;
    return 'a transfer was rejected because of one that was never committed';
  }
  if (position === undefined) return 'an acknowledged transfer is lost';
  if (receipt.after === undefined || positions.get(receipt.after) === position - 1)
    return undefined;
  return 'a transfer did not see the one before it';
}

function checkBalances(history: readonly BankOperation[], rules: BankRules): Violation[] {
  const violations: Violation[] = [];
  for (const operation of history) {
    if (operation.call.kind !== 'read') continue;
    if (operation.outcome !== 'ok' || !Array.isArray(operation.result)) continue;
    const { result } = operation;
    const balances = result.map(Number);
    const total = balances.reduce((sum, balance) => sum + balance, 0);
    const evidence = [
      `client ${operation.client}, ${operation.began.toFixed(1)} ms: ${balances.join(' + ')} = ${total}`,
    ];
    if (balances.length !== rules.accounts) {
      violations.push({
        what: `the bank has ${balances.length} accounts instead of ${rules.accounts}`,
        evidence,
      });
    } else if (total !== rules.total) {
      violations.push({ what: `the bank holds ${total} instead of ${rules.total}`, evidence });
    } else if (balances.some((_, account) => fundsOf(balances, account, rules) < 0)) {
      violations.push({ what: 'an account was overdrawn', evidence });
    }
  }
  return violations;
}
