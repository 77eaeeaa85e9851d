/** Checks the register workload: each key holds one value that clients read, write and compare-and-swap. */
import type { Operation } from '../history/operation.js';
import { linearizability, type Model } from './linearizability.js';
import type { Verdict, Violation } from './violation.js';

export type RegisterCall = { readonly key: string } & (
  | { readonly kind: 'read' }
  | { readonly kind: 'write'; readonly value: number }
  | { readonly kind: 'swap'; readonly expected: number; readonly value: number }
);

/**
 * A read returns the value, or `null` before the first write. A swap returns whether it matched. A write returns
 * `null`.
 */
export type RegisterResult = number | null | boolean;
export type RegisterOperation = Operation<RegisterCall, RegisterResult>;

const REGISTER: Model<RegisterCall, RegisterResult> = {
  initial: 'null',
  step(state, call, result) {
    switch (call.kind) {
      case 'read':
        return result === undefined || String(result.value) === state ? state : undefined;
      case 'write':
        return String(call.value);
      case 'swap': {
        const matches = state === String(call.expected);
        if (result !== undefined && result.value !== matches) return undefined;
        return matches ? String(call.value) : state;
      }
    }
  },
};

/** Every key must be linearizable. */
export function checkRegisters(history: readonly RegisterOperation[]): Verdict {
  const violations: Violation[] = [];
  const undecided: string[] = [];
  for (const key of new Set(history.map(({ call }) => call.key))) {
    const operations = history.filter(({ call }) => call.key === key);
    // A read without a result constrains nothing.
    const relevant = operations.filter(
      ({ call, outcome }) => call.kind !== 'read' || outcome === 'ok',
    );
    const verdictOfKey = linearizability(relevant, REGISTER);
    if (verdictOfKey === 'undecided') undecided.push(`register ${key}`);
    if (verdictOfKey !== 'no') continue;
    const culprit = shortestBrokenPrefix(relevant);
    violations.push({
      what: `the operations on register ${key} are not linearizable`,
      evidence: culprit.slice(-EVIDENCE).map(describe),
    });
  }
  return { violations, undecided };
}

/**
 * The number of operations shown with a violation. The last one cannot be linearized, and the earlier ones show why.
 */
const EVIDENCE = 12;

/** The shortest prefix of the history that is not linearizable. */
function shortestBrokenPrefix(operations: readonly RegisterOperation[]): RegisterOperation[] {
  const ends = operations
    .filter(({ outcome }) => outcome === 'ok')
    .map(({ ended }) => ended)
    .toSorted((a, b) => a - b);
  const upTo = (end: number): RegisterOperation[] =>
    operations.filter(({ began }) => began <= end).map((it) => asSeenAt(it, end));
  let low = 0;
  let high = ends.length - 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (linearizability(upTo(ends[middle] ?? 0), REGISTER) === 'no') high = middle;
    else low = middle + 1;
  }
  return upTo(ends[low] ?? 0).toSorted((a, b) => a.ended - b.ended);
}

/** The operation as it was known at `time`: an unfinished operation has an unknown outcome. */
function asSeenAt(operation: RegisterOperation, time: number): RegisterOperation {
  if (operation.ended <= time || operation.outcome !== 'ok') return operation;
  const { client, call, began, ended } = operation;
  return { client, call, began, ended, outcome: 'unknown', reason: 'in progress' };
}

function describe(operation: RegisterOperation): string {
  const { client, call, began, ended, outcome } = operation;
  const what =
    call.kind === 'read'
      ? 'read'
      : call.kind === 'write'
        ? `write ${call.value}`
        : `swap ${call.expected} for ${call.value}`;
  const result = outcome === 'ok' ? String(operation.result) : outcome;
  return `${began.toFixed(1)}-${ended.toFixed(1)} ms, client ${client}: ${what} -> ${result}`;
}
