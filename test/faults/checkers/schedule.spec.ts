import { describe, expect, it } from 'vitest';
import type { Execution } from '../history/execution.js';
import { checkSchedule, type ScheduleOperation } from './schedule.js';

const start = (name: string, scheduledFor: number, member = 'c1'): Execution => ({
  kind: 'run-started',
  name,
  scheduledFor,
  member,
});
const read = (name: string, interrupted: number[]): ScheduleOperation => ({
  client: 0,
  began: 0,
  ended: 1,
  call: { name },
  outcome: 'ok',
  result: interrupted,
});

describe('a schedule of jobs', () => {
  it.each<[string, Execution[]]>([
    ['two jobs share a planned time', [start('a', 1), start('b', 1)]],
    ['planned times are missed or late', [start('a', 9), start('a', 1, 'c2'), start('b', 5)]],
  ])('is accepted when %s', (_, executions) => {
    expect(checkSchedule([], executions, ['a', 'b']).violations).toEqual([]);
  });

  it.each<[string, RegExp, Execution[]]>([
    ['two members start one planned time', /twice/, [start('a', 1), start('a', 1, 'c2')]],
    ['one member repeats a planned time', /twice/, [start('a', 1), start('a', 2), start('a', 1)]],
    ['nothing starts', /never started/, []],
    ['only another job starts', /never started/, [start('b', 1)]],
  ])('is rejected when %s', (_, what, executions) => {
    expect(checkSchedule([], executions, ['a']).violations).toMatchObject([
      { what: expect.stringMatching(what) },
    ]);
  });

  it('counts each interrupted run once', () => {
    const history = [read('a', [1]), read('a', [1, 2]), read('b', [1])];
    expect(checkSchedule(history, [start('a', 1)], ['a']).figures).toEqual({
      starts: 1,
      'interrupted runs': 3,
    });
  });
});
