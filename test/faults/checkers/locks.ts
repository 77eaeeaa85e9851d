/**
 * Checks mutual exclusion. Each holder of a lock increments the lock's counter in two transactions, a read and a write,
 * and each of them also appends a step to a table. That table shows the order of the commits.
 */
import type { Operation } from '../history/operation.js';
import { verdict, type Verdict, type Violation } from './violation.js';

export type LocksCall =
  /** `holder` is unique in the history. */
  | { readonly kind: 'increment'; readonly lock: string; readonly holder: number }
  /** A linearizable read of all steps. */
  | { readonly kind: 'read' };

/** One committed transaction of a holder. */
export interface LockStep {
  readonly lock: string;
  readonly holder: number;
  readonly token: number;
  readonly step: 'read' | 'write';
  /** The value of the counter that the holder read or wrote. */
  readonly value: number;
}

/** A read returns the steps in commit order. An increment returns `null`. */
export type LocksResult = readonly LockStep[] | null;
export type LocksOperation = Operation<LocksCall, LocksResult>;

/** Steps are only appended, so the last read is enough. */
export function checkLocks(history: readonly LocksOperation[]): Verdict {
  const read = history.findLast(({ call, outcome }) => call.kind === 'read' && outcome === 'ok');
  if (read?.outcome !== 'ok') return { violations: [], undecided: ['no final read'] };
  const steps = read.result ?? [];
  const violations = [...new Set(steps.map(({ lock }) => lock))].flatMap((lock) =>
    checkOrder(steps.filter((step) => step.lock === lock)),
  );
  const holders = new Set(steps.map(({ holder }) => holder));
  const writers = new Set(steps.filter(({ step }) => step === 'write').map(({ holder }) => holder));
  for (const { call, outcome, ended } of history) {
    if (call.kind !== 'increment') continue;
    const evidence = [`lock ${call.lock}, holder ${call.holder}, ${ended.toFixed(1)} ms`];
    if (outcome === 'ok' && ended < read.began && !writers.has(call.holder)) {
      violations.push({ what: 'an acknowledged write is lost', evidence });
    }
    if (outcome === 'failed' && writers.has(call.holder)) {
      violations.push({ what: 'a failed write is present', evidence });
    }
  }
  const rejected = history.filter((it) => it.outcome !== 'ok' && it.reason.includes('LEASE_LOST'));
  return verdict(violations, {
    holders: holders.size,
    takeovers: countTakeovers(steps),
    'former holders rejected': rejected.length,
  });
}

/** @param steps the steps of one lock, in commit order */
function checkOrder(steps: readonly LockStep[]): Violation[] {
  const violations: Violation[] = [];
  const replaced = new Set<number>();
  for (const [index, current] of steps.entries()) {
    const previous = steps[index - 1];
    const blame = (what: string): void => {
      const evidence = steps.slice(Math.max(0, index - 2), index + 1).map(describeStep);
      violations.push({ what, evidence });
    };
    if (previous !== undefined && previous.holder !== current.holder) {
      replaced.add(previous.holder);
      if (replaced.has(current.holder)) blame('the commits of two holders interleave');
      if (current.token === previous.token) blame('two holders have the same fencing token');
    }
    if (current.token < (previous?.token ?? 0)) blame('a fencing token went backwards');
    const expected = (previous?.value ?? 0) + (current.step === 'write' ? 1 : 0);
    if (current.value !== expected) blame(`the counter is ${current.value} instead of ${expected}`);
  }
  return violations;
}

/** How often a lock passed to another holder between a holder's read and its write. */
function countTakeovers(steps: readonly LockStep[]): number {
  const latest = new Map<string, LockStep>();
  let takeovers = 0;
  for (const current of steps) {
    const previous = latest.get(current.lock);
    if (previous?.step === 'read' && previous.holder !== current.holder) takeovers += 1;
    latest.set(current.lock, current);
  }
  return takeovers;
}

function describeStep({ lock, holder, token, step, value }: LockStep): string {
  return `lock ${lock}, holder ${holder}, token ${token}: ${step} ${value}`;
}
