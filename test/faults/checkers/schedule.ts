/** Checks that no planned time of a scheduled job starts twice, and that every job starts at all. */
import type { Execution } from '../history/execution.js';
import type { Operation } from '../history/operation.js';
import { verdict, type Verdict, type Violation } from './violation.js';

/** Reads the recent history of a job. */
export interface ScheduleCall {
  readonly name: string;
}

/** The planned times of the runs that the history lists as interrupted. */
export type ScheduleResult = readonly number[];
export type ScheduleOperation = Operation<ScheduleCall, ScheduleResult>;

/** @param names the jobs that the application declares */
export function checkSchedule(
  history: readonly ScheduleOperation[],
  executions: readonly Execution[],
  names: readonly string[],
): Verdict {
  const starts = executions.filter((it) => it.kind === 'run-started');
  const membersByRun = new Map<string, string[]>();
  for (const { name, scheduledFor, member } of starts) {
    const run = describeRun(name, scheduledFor);
    membersByRun.set(run, [...(membersByRun.get(run) ?? []), member]);
  }
  const violations: Violation[] = [];
  const repeated = [...membersByRun]
    .filter(([, members]) => members.length > 1)
    .map(([run, members]) => `${run}, on ${members.join(' and ')}`);
  if (repeated.length > 0) {
    violations.push({ what: 'a planned time started twice', evidence: repeated });
  }
  const idle = names.filter((name) => !starts.some((start) => start.name === name));
  if (idle.length > 0) violations.push({ what: 'a job never started', evidence: idle });

  const interrupted = new Set(
    history.flatMap((it) =>
      it.outcome === 'ok' ? it.result.map((time) => describeRun(it.call.name, time)) : [],
    ),
  );
  return verdict(violations, { starts: starts.length, 'interrupted runs': interrupted.size });
}

function describeRun(name: string, scheduledFor: number): string {
  return `${name} for ${new Date(scheduledFor).toISOString()}`;
}
