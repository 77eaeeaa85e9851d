/** Checks a job queue: every accepted job finishes at least once, and only jobs that may have been accepted start. */
import type { Execution } from '../history/execution.js';
import type { Operation } from '../history/operation.js';
import { verdict, type Verdict, type Violation } from './violation.js';

export type QueueCall =
  | {
      readonly kind: 'add';
      readonly job: number;
      /** How the transaction that adds the job ends, if there is one. */
      readonly transaction: 'none' | 'commit' | 'rollback';
    }
  /** A linearizable count of the jobs that are delayed, waiting or active. */
  | { readonly kind: 'count' };

/** An addition returns `null`, even if it rolled back as requested. */
export type QueueResult = number | null;
export type QueueOperation = Operation<QueueCall, QueueResult>;

/** @param executions must have been read after the history ended */
export function checkQueue(
  history: readonly QueueOperation[],
  executions: readonly Execution[],
): Verdict {
  const additions = history.flatMap(({ call, outcome, ended }) =>
    call.kind === 'add' ? [{ ...call, outcome, ended }] : [],
  );
  const accepted = additions.filter((it) => it.outcome === 'ok' && it.transaction !== 'rollback');
  const rolledBack = additions.filter((it) => it.transaction === 'rollback');
  const failed = additions.filter((it) => it.outcome === 'failed' && it.transaction !== 'rollback');
  const starts = executions.flatMap((it) => (it.kind === 'job-started' ? [it.job] : []));
  const ends = executions.flatMap((it) => (it.kind === 'job-finished' ? [it.job] : []));
  const [started, finished] = [new Set(starts), new Set(ends)];
  const added = new Set(additions.map(({ job }) => job));
  // Until the queue is empty, a job that has not finished may only be late.
  const drained = history.findLast((it) => it.outcome === 'ok' && it.result === 0);

  const violations: Violation[] = [];
  const blame = (what: string, wrong: readonly { readonly job: number }[]): void => {
    if (wrong.length === 0) return;
    violations.push({ what, evidence: [`jobs ${wrong.map(({ job }) => job).join(', ')}`] });
  };
  blame(
    'accepted jobs are lost',
    accepted.filter(({ job, ended }) => ended < (drained?.began ?? 0) && !finished.has(job)),
  );
  blame(
    'jobs ran although their transaction rolled back',
    rolledBack.filter(({ job }) => started.has(job)),
  );
  blame(
    'jobs ran although their addition failed',
    failed.filter(({ job }) => started.has(job)),
  );
  blame(
    'jobs ran that were never added',
    [...started].filter((job) => !added.has(job)).map((job) => ({ job })),
  );
  return {
    ...verdict(violations, {
      'jobs accepted': accepted.length,
      'rolled back': rolledBack.filter(({ outcome }) => outcome === 'ok').length,
      finished: finished.size,
      retries: starts.length - started.size,
      'repeated after finishing': ends.length - finished.size,
    }),
    undecided: drained === undefined ? ['the queue did not drain'] : [],
  };
}
