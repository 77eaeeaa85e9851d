/** Checks a job queue's additions, results, cancellations and keys. See "Queue" in ../DESIGN.md. */
import type { Execution } from '../history/execution.js';
import type { JobStep, QueueOperation } from '../history/queue.js';
import { groupBy, QueueObservations, type AcceptedJob } from './queue-observations.js';
import type { Figures, Verdict } from './violation.js';

const MAX_EVIDENCE = 5;

interface Findings {
  /** The counterexamples of each requirement. */
  readonly wrong: Readonly<Record<string, readonly unknown[]>>;
  /** A requirement without cases is undecided. */
  readonly cases: Figures;
}

/** @param executions must have been read after the history ended */
export function checkQueue(
  history: readonly QueueOperation[],
  executions: readonly Execution[],
): Verdict {
  const seen = new QueueObservations(history, executions);
  const findings = [additions, batches, results, cancellations, exclusion, duplicates].map(
    (check) => check(seen),
  );
  const cases = findings.flatMap((it) => Object.entries(it.cases));
  const ends = seen.steps.filter(({ step }) => step === 'end');
  return {
    violations: findings
      .flatMap(({ wrong }) => Object.entries(wrong))
      .filter(([, examples]) => examples.length > 0)
      .map(([what, examples]) => ({
        what: `${what} (${examples.length})`,
        evidence: examples.slice(0, MAX_EVIDENCE).map((it) => JSON.stringify(it)),
      })),
    undecided: [
      ...(seen.drainedAt === undefined ? ['the queue did not drain'] : []),
      ...cases.filter(([, count]) => count === 0).map(([label]) => `no ${label}`),
    ],
    figures: {
      ...Object.fromEntries(cases),
      'repeated after finishing': ends.length - new Set(ends.map(({ id }) => id)).size,
      'waits timed out': seen.responsesOf('timeout').length,
      'no longer in the history': seen.responsesOf('not-found').length,
    },
  };
}

function additions(seen: QueueObservations): Findings {
  const { accepted, started, steps } = seen;
  const stepsByJob = groupBy(steps, ({ job }) => job);
  const isSecondJob = ({ job, id, createdAt }: JobStep): boolean => {
    const first = stepsByJob.get(job)?.[0];
    return id !== (accepted.get(job) ?? first)?.id || createdAt !== first?.createdAt;
  };
  return {
    wrong: {
      'accepted jobs are lost': [...accepted.values()].filter(
        (it) => seen.mustHaveCompleted(it) && seen.lastStep(it.id)?.step !== 'end',
      ),
      'jobs ran although their transaction rolled back': seen.rolledBack.filter(({ job }) =>
        started.has(job),
      ),
      'jobs ran although their addition failed': seen.rejected.filter(({ job }) =>
        started.has(job),
      ),
      'jobs ran that were never added': [...started].filter((job) => !seen.jobs.has(job)),
      'one addition created several jobs': steps.filter(isSecondJob),
    },
    cases: {
      'jobs accepted': accepted.size,
      'rolled back': seen.rolledBack.length,
      retries: seen.executions.filter(({ kind }) => kind === 'job-started').length - started.size,
    },
  };
}

function batches({
  batches: all,
  accepted,
  started,
  steps,
  drainedAt,
}: QueueObservations): Findings {
  // The jobs of an acknowledged batch are checked one by one, because they may have been canceled.
  const unacknowledged = all.filter((jobs) => !jobs.some(({ job }) => accepted.has(job)));
  return {
    wrong: {
      'only a part of a batch ran': unacknowledged.filter(
        (jobs) =>
          drainedAt !== undefined && new Set(jobs.map(({ job }) => started.has(job))).size > 1,
      ),
      'a part of a batch was visible': steps.filter(({ markers }) => markers % 2 !== 0),
    },
    cases: { batches: all.length - unacknowledged.length },
  };
}

function results(seen: QueueObservations): Findings {
  const completed = seen.responsesOf('completed');
  // Without the final read, the steps are incomplete.
  const checked = seen.drainedAt === undefined ? [] : completed;
  return {
    wrong: {
      'results are not those of the last run': checked
        .map((it) => ({ ...it, last: seen.lastStep(it.id) }))
        .filter(({ run, last }) => last?.step !== 'end' || last.run !== run),
      'existing jobs were not found': seen.responsesOf('not-found').filter(({ exists }) => exists),
      'waits for finished jobs timed out': seen
        .responsesOf('timeout')
        .filter(({ began }) => began > (seen.drainedAt ?? Infinity)),
    },
    cases: {
      results: checked.length,
      'results from another member': checked.filter(({ isRemote }) => isRemote).length,
      'results of a retry': checked.filter(({ id, run }) => seen.stepsOf(id)[0]?.run !== run)
        .length,
    },
  };
}

function cancellations(seen: QueueObservations): Findings {
  const canceled = seen.responsesOf('canceled');
  const ids = new Set(canceled.map(({ id }) => id));
  const failed = seen.responsesOf('failed');
  return {
    wrong: {
      'jobs committed after their cancellation': canceled.filter(({ id, to }) =>
        seen.hasStepAfter(id, to),
      ),
      'canceled jobs completed': [
        ...seen.responsesOf('completed'),
        ...seen.responsesOf('conflict'),
      ].filter(({ id }) => ids.has(id)),
      'jobs failed without a cancellation': failed.filter(
        (it) => !it.canceled || !seen.maybeCanceled.has(it.id),
      ),
    },
    cases: {
      'canceled before their first step': [...ids].filter((id) => !seen.lastStep(id)).length,
      'canceled while running': seen.executions.filter(({ kind }) => kind === 'job-canceled')
        .length,
      'waits for canceled jobs': failed.length,
    },
  };
}

function exclusion({ steps, jobs, accepted }: QueueObservations): Findings {
  const byOption = (name: 'concurrencyKey' | 'uniqueKey') =>
    consecutive(steps, ({ job }) => jobs.get(job)?.options[name]);
  const overlaps = ([previous, next]: StepPair): boolean =>
    next.step === 'end' && next.run !== previous.run;
  const hadToWait = ([previous, next]: StepPair): boolean =>
    next.id !== previous.id && (accepted.get(next.job)?.to ?? Infinity) < previous.position;
  return {
    wrong: {
      'runs of one job overlapped': consecutive(steps, ({ id }) => id).filter(overlaps),
      'runs with one concurrency key overlapped': byOption('concurrencyKey').filter(overlaps),
      'runs with one unique key overlapped': byOption('uniqueKey').filter(overlaps),
    },
    cases: {
      'runs behind a concurrency key': byOption('concurrencyKey').filter(hadToWait).length,
      'runs behind a unique key': byOption('uniqueKey').filter(hadToWait).length,
    },
  };
}

type StepPair = readonly [previous: JobStep, next: JobStep];

function consecutive(
  steps: readonly JobStep[],
  keyOf: (step: JobStep) => string | undefined,
): StepPair[] {
  return [...groupBy(steps, keyOf).values()].flatMap((group) =>
    group.flatMap((next, at) => {
      const previous = group[at - 1];
      return previous ? [[previous, next] as const] : [];
    }),
  );
}

function duplicates(seen: QueueObservations): Findings {
  const byMode = groupBy(seen.accepted.values(), ({ options }) => options.onDuplicate);
  const { ignore = [], rerun = [], replace = [] } = Object.fromEntries(byMode);
  const keyed = [...ignore, ...rerun, ...replace];
  const finishes = groupBy(
    [...seen.responsesOf('completed'), ...seen.responsesOf('canceled')],
    ({ id }) => id,
  );

  const hasTooMany = ({ id, options, began, to }: AcceptedJob): boolean => {
    const unfinished = keyed.filter(
      (it) =>
        it.options.uniqueKey === options.uniqueKey &&
        it.ended < began &&
        seen.hasStepAfter(it.id, to),
    );
    return (
      new Set([id, ...unfinished.map((it) => it.id)]).size >
      (options.onDuplicate === 'ignore' ? 1 : 2)
    );
  };
  const hasLaterRun = ({ id, from }: AcceptedJob): boolean =>
    seen.stepsOf(id).some(({ step, position }) => step === 'begin' && position > from);
  const ranOlderData = ({ id, began }: AcceptedJob): boolean =>
    (seen.accepted.get(seen.lastStep(id)?.job ?? NaN)?.ended ?? Infinity) < began;
  const count = (jobs: readonly AcceptedJob[]): number =>
    jobs.filter(({ isDuplicate }) => isDuplicate).length;
  return {
    wrong: {
      'unique keys had too many unfinished jobs': keyed.filter(hasTooMany),
      'jobs were duplicates of finished or canceled jobs': keyed.filter(({ id, began }) =>
        finishes.get(id)?.some(({ ended }) => ended < began),
      ),
      'dropped duplicates ran': [...ignore, ...rerun].filter(
        ({ job, isDuplicate }) => isDuplicate && seen.started.has(job),
      ),
      'no run began after a change': [...rerun, ...replace].filter(
        (it) => seen.mustHaveCompleted(it) && !hasLaterRun(it),
      ),
      'replaced data ran last': replace.filter(
        (it) => seen.mustHaveCompleted(it) && ranOlderData(it),
      ),
    },
    cases: {
      'duplicates ignored': count(ignore),
      'reruns merged': count(rerun),
      'jobs replaced': count(replace),
    },
  };
}
