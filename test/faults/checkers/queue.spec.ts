import { describe, expect, it } from 'vitest';
import { checkQueue } from './queue.js';

/** Job 1 has the id `j1`, and its run is `r1`. */
const add = (jobs, { transaction = 'none', outcome = 'ok', duplicateOf, ...options } = {}) => ({
  outcome,
  call: { kind: 'add', transaction, jobs: [jobs].flat().map((job) => ({ job, options })) },
  result: {
    kind: 'added',
    jobs: [jobs]
      .flat()
      .map((job) => ({ id: `j${duplicateOf ?? job}`, isDuplicate: !!duplicateOf })),
  },
});
const unique = (onDuplicate) => (job, duplicateOf?) =>
  add(job, { uniqueKey: 'k', onDuplicate, duplicateOf });
const [ignore, rerun, replace] = ['ignore', 'rerun', 'replace'].map(unique);
const keyed = (job, concurrencyKey = 'k') => add(job, { concurrencyKey });
const wait = (kind, more = {}) => ({ call: { kind: 'wait', id: 'j1' }, result: { kind, ...more } });
const cancel = (kind = 'canceled', outcome = 'ok') => ({
  outcome,
  call: { kind: 'cancel', id: 'j1' },
  result: { kind },
});
const read = (unfinished = 0) => ({ call: { kind: 'read' }, result: { kind: 'read', unfinished } });
const begin = (job, more = {}) => ({
  step: 'begin',
  job,
  id: `j${job}`,
  run: `r${job}`,
  createdAt: 0,
  markers: 0,
  ...more,
});
const end = (job, more = {}) => ({ ...begin(job, more), step: 'end' });
const run = (job, more = {}) => [begin(job, more), end(job, more)];

const AGAIN = { run: 'again' };
const UNKNOWN = { outcome: 'unknown' };
const RESULT = wait('completed', { run: 'r1' });
const CANCELED = wait('failed', { canceled: true });

/** Checks operations and steps that happen one after another. */
function check(events, last = [read()]) {
  const [history, steps] = [[], []];
  for (const [at, event] of [...events.flat(), ...last].entries()) {
    if (event.step) {
      steps.push({ ...event, position: steps.length + 1 });
    } else {
      const result = { ...event.result, from: steps.length, to: steps.length, steps };
      history.push({ outcome: 'ok', ...event, began: at, ended: at + 0.5, result });
    }
  }
  const starts = steps.filter(({ step }) => step === 'begin');
  return checkQueue(
    history,
    starts.map(({ job }) => ({ kind: 'job-started', job })),
  );
}

describe('a queue', () => {
  it.each([
    ['an accepted job finishes', [add(1), wait('timeout'), run(1), RESULT]],
    ['a job finishes twice', [add(1), run(1), run(1, AGAIN), wait('completed', AGAIN)]],
    ['an unknown addition runs', [add([1, 2], UNKNOWN), run(1), run(2)]],
    ['an unknown addition does not run', [add([1, 2], UNKNOWN)]],
    ['a failed addition does not run', [add(1, { outcome: 'failed' })]],
    ['a rolled-back job does not run', [add(1, { transaction: 'rollback' })]],
    ['a job that was added after the read has not run', [read(), add(1)]],
    ['a job has left the history', [add(1), run(1), wait('not-found', { exists: false })]],
    ['one job of a batch is canceled', [add([1, 2]), cancel(), run(2), CANCELED]],
    ['a job is canceled after its last step', [add(1), run(1), cancel(), CANCELED]],
    ['an unknown cancellation takes effect', [add(1), cancel('', 'unknown'), CANCELED]],
    ['an unknown cancellation has no effect', [add(1), cancel('', 'unknown'), run(1), RESULT]],
    ['an interrupted run loses its key', [keyed(1), keyed(2), begin(1), run(2), run(1, AGAIN)]],
    ['different keys overlap', [keyed(1), keyed(2, 'other'), begin(1), run(2), end(1)]],
    ['a duplicate is ignored', [ignore(1), begin(1), ignore(2, 1), end(1), ignore(3), run(3)]],
    ['reruns are merged', [rerun(1), begin(1), rerun(2), rerun(3, 2), end(1), run(2)]],
    ['a job is replaced', [replace(1), replace(2, 1), run(2, { id: 'j1' })]],
  ])('is accepted when %s', (_, events) => {
    expect(check(events).violations).toEqual([]);
  });

  it.each([
    ['jobs are lost', [add(1)]],
    ['jobs are lost', [add(1), begin(1)]],
    ['jobs are lost', [add(1), cancel('conflict')]],
    ['transaction rolled back', [add(1, { transaction: 'rollback' }), begin(1)]],
    ['transaction rolled back', [add(1, { transaction: 'rollback', ...UNKNOWN }), begin(1)]],
    ['addition failed', [add(1, { outcome: 'failed' }), begin(1)]],
    ['never added', [begin(1)]],
    ['several jobs', [add(1), run(1), run(1, { createdAt: 1 })]],
    ['several jobs', [add(1, UNKNOWN), run(1), run(1, { id: 'other' })]],
    ['part of a batch ran', [add([1, 2], UNKNOWN), run(1)]],
    ['part of a batch was visible', [add(1), run(1, { markers: 1 })]],
    ['not those of the last run', [add(1), run(1), run(1, AGAIN), RESULT]],
    ['not those of the last run', [add(1), run(1), wait('completed', { run: null })]],
    ['not found', [add(1), wait('not-found', { exists: true }), run(1)]],
    ['timed out', [add(1), run(1), read(), wait('timeout')]],
    ['after their cancellation', [add(1), begin(1), cancel(), end(1)]],
    ['canceled jobs completed', [add(1), run(1), cancel(), RESULT]],
    ['without a cancellation', [add(1), run(1), cancel('', 'failed'), CANCELED]],
    ['one job overlapped', [add(1), begin(1), run(1, AGAIN), end(1)]],
    ['concurrency key overlapped', [keyed(1), keyed(2), begin(1), run(2), end(1)]],
    ['unique key overlapped', [rerun(1), begin(1), rerun(2), run(2), end(1)]],
    ['too many', [ignore(1), ignore(2), run(1), run(2)]],
    ['too many', [rerun(1), begin(1), rerun(2), rerun(3), end(1), run(2), run(3)]],
    ['duplicates of finished', [ignore(1), run(1), RESULT, ignore(2, 1)]],
    ['or canceled jobs', [ignore(1), cancel(), ignore(2, 1)]],
    ['dropped duplicates ran', [rerun(1), rerun(2, 1), run(2, { id: 'j1' })]],
    ['no run began', [rerun(1), begin(1), rerun(2, 1), end(1)]],
    ['replaced data ran last', [replace(1), replace(2, 1), run(1)]],
  ])('is rejected with "%s" (%#)', (what, events) => {
    expect(check(events).violations).toMatchObject([{ what: expect.stringContaining(what) }]);
  });

  it.each([[[read(1)]], [[]]])('is undecided until it has drained (%#)', (last) => {
    expect(check([add(1), add(2), run(1), RESULT], last)).toMatchObject({
      violations: [],
      undecided: expect.arrayContaining(['the queue did not drain']),
    });
  });

  it('counts the cases of each requirement, and names those without any', () => {
    const { figures, undecided } = check([
      keyed(1),
      keyed(2),
      begin(1, AGAIN),
      run(1),
      run(2),
      RESULT,
    ]);
    expect(figures).toMatchObject({
      'jobs accepted': 2,
      retries: 1,
      'results of a retry': 1,
      'runs behind a concurrency key': 1,
    });
    expect(undecided).toContain('no batches');
    expect(undecided).not.toContain('no results');
  });
});
