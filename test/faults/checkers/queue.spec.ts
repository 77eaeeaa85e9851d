import { describe, expect, it } from 'vitest';
import type { Execution } from '../history/execution.js';
import { checkQueue, type QueueOperation } from './queue.js';

const add = (
  transaction: 'none' | 'commit' | 'rollback',
  outcome: QueueOperation['outcome'] = 'ok',
  began = 0,
): QueueOperation => {
  const call = { kind: 'add', job: 1, transaction } as const;
  const invocation = { client: 0, began, ended: began + 1, call };
  return outcome === 'ok'
    ? { ...invocation, outcome, result: null }
    : { ...invocation, outcome, reason: 'test' };
};
const count = (unfinished: number): QueueOperation => ({
  client: 1,
  began: 10,
  ended: 11,
  call: { kind: 'count' },
  outcome: 'ok',
  result: unfinished,
});
const STARTED: Execution = { kind: 'job-started', job: 1, attempt: 1, member: 'c1' };
const FINISHED: Execution = { ...STARTED, kind: 'job-finished' };

describe('a queue', () => {
  it.each<[string, QueueOperation, Execution[]]>([
    ['an accepted job finishes', add('commit'), [STARTED, FINISHED]],
    ['a job finishes twice', add('none'), [STARTED, FINISHED, STARTED, FINISHED]],
    ['an unknown addition runs', add('none', 'unknown'), [STARTED, FINISHED]],
    ['an unknown addition does not run', add('none', 'unknown'), []],
    ['a failed addition does not run', add('commit', 'failed'), []],
    ['a rolled-back job does not run', add('rollback'), []],
    ['a job that was added after the count has not run', add('none', 'ok', 20), []],
  ])('is accepted when %s', (_, addition, executions) => {
    expect(checkQueue([addition, count(0)], executions)).toMatchObject({
      violations: [],
      undecided: [],
    });
  });

  it.each<[string, RegExp, QueueOperation[], Execution[]]>([
    ['an accepted job never starts', /lost/, [add('none')], []],
    ['an interrupted job is not retried', /lost/, [add('commit')], [STARTED]],
    ['a rolled-back job starts', /rolled back/, [add('rollback')], [STARTED]],
    [
      'a rolled-back job starts after a timeout',
      /rolled back/,
      [add('rollback', 'unknown')],
      [STARTED],
    ],
    ['a failed addition starts', /failed/, [add('none', 'failed')], [STARTED]],
    ['a job is invented', /never added/, [], [STARTED]],
  ])('is rejected when %s', (_, what, additions, executions) => {
    expect(checkQueue([...additions, count(0)], executions).violations).toEqual([
      { what: expect.stringMatching(what), evidence: ['jobs 1'] },
    ]);
  });

  it('is undecided until it has drained', () => {
    expect(checkQueue([add('none'), count(1)], [])).toMatchObject({
      violations: [],
      undecided: ['the queue did not drain'],
    });
  });

  it('counts jobs and retries', () => {
    expect(checkQueue([add('none'), count(0)], [STARTED, STARTED, FINISHED]).figures).toEqual({
      'jobs accepted': 1,
      'rolled back': 0,
      finished: 1,
      retries: 1,
      'repeated after finishing': 0,
    });
  });
});
