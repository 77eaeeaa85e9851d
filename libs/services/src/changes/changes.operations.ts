/** The doctor's check of watched tables and their handlers. */
import { DoctorCheck, type CheckFinding } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { storableText } from '../common/service-error.js';
import { shellWord } from '../common/validation.js';
import { ChangeHandlers, type Failure } from './change-handlers.js';
import { ReconcilerJobs, type FailingRow } from './reconciler-jobs.js';
import { Reconcilers } from './reconcilers.js';
import type { WatchProblem } from './watch-problems.js';
import { WatchedTables } from './watched-tables.js';

/** The doctor reports a method that has failed this often in a row, which takes about 4 s. */
const REPORTED_FAILURES = 5;
const MAX_KEY_LENGTH = 200;

@Injectable()
export class ChangesOperations {
  constructor(
    private readonly tables: WatchedTables,
    private readonly jobs: ReconcilerJobs,
    private readonly reconcilers: Reconcilers,
    private readonly handlers: ChangeHandlers,
  ) {}

  @DoctorCheck('changes')
  async check(): Promise<CheckFinding[]> {
    const [problems, rows] = await Promise.all([
      this.tables.problems(),
      this.jobs.failing(this.reconcilers.names, REPORTED_FAILURES),
    ]);
    const failures = this.handlers.failures.filter(({ count }) => count >= REPORTED_FAILURES);
    return [
      ...problems.map(diagnoseTable),
      ...rows.map(diagnoseRow),
      ...failures.map(diagnoseHandler),
    ];
  }
}

function diagnoseTable({ problem, repair }: WatchProblem): CheckFinding {
  return {
    severity: 'critical',
    scope: 'cluster',
    problem,
    summary: 'The triggers of a watched table are missing or outdated',
    repair: `A member with a handler for this table cannot restart until a release repairs it. ${repair}`,
  };
}

function diagnoseRow({ name, key, error, count }: FailingRow): CheckFinding {
  const others = count > 1 ? ` and ${count - 1} more` : '';
  return {
    severity: 'warning',
    scope: 'cluster',
    problem: `The reconciler "${name}" keeps failing for the row ${storableText(key, MAX_KEY_LENGTH)}${others}: ${error}`,
    summary: `The reconciler "${name}" keeps failing`,
    repair: `Correct the row or the cause, and it is retried within a minute. To list the errors, run: microctl queue list ${shellWord(name)} --state delayed`,
  };
}

function diagnoseHandler({ label, error }: Failure): CheckFinding {
  const summary = `${label}() keeps failing after a change`;
  return {
    severity: 'warning',
    summary,
    problem: `${summary}: ${error}`,
    repair: 'Correct the data or the cause, and it is retried within a minute',
  };
}
