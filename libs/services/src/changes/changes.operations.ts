/** The doctor's check, the readiness check and the gauge of watched tables and their handlers. */
import {
  DoctorCheck,
  ReadinessCheck,
  StaleStateError,
  type CheckFinding,
} from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import { diagnostic, ServiceDatabase } from '../common/service-database.js';
import { storableText } from '../common/service-error.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { shellWord } from '../common/validation.js';
import { onQueuePage } from '../queue/queue-findings.js';
import { PERSISTENT_FAILURES } from './change-handler.js';
import { ChangeHandlers, type RegisteredHandler } from './change-handlers.js';
import { LONG_RUN_MS } from './decorators.js';
import { UNFINISHED_JOBS, type KeyData } from './reconciler-jobs.js';
import { Reconcilers, type RegisteredMethod } from './reconcilers.js';
import { UNDELAYED_REPEATS } from './self-triggers.js';
import type { WatchProblem } from './watch-problems.js';
import { WatchedTables } from './watched-tables.js';

const MAX_KEY_LENGTH = 200;

/** The jobs of one name that have a problem, and one of them. */
interface AffectedRows {
  readonly name: string;
  /** `null` for an `@ExternalKeys()` method. */
  readonly key: string | null;
  readonly error: string | null;
  readonly count: number;
}

/** SQLite takes the other columns from the row that has the maximum. */
function rowsWith(counter: string, minimum: number): string {
  return `SELECT name, json_extract(data, '$.key') AS key, error, max(${counter}), count(*) AS count
    FROM ${UNFINISHED_JOBS} AND ${counter} >= ${minimum} GROUP BY name`;
}

const FAILING = rowsWith(`attempts - (state = 'active')`, PERSISTENT_FAILURES);
const LOOPING = rowsWith(
  `json_extract(data, '$.repeats')`,
  UNDELAYED_REPEATS + PERSISTENT_FAILURES,
);
const WAITING = `SELECT count(*) AS count FROM ${UNFINISHED_JOBS} AND state NOT IN ('active', 'delayed')`;

const HUNG_REPAIR =
  'Restart this member to end the run. Give the method the option timeoutMs, and make it return when its signal aborts';

@Injectable()
export class ChangesOperations {
  constructor(
    private readonly tables: WatchedTables,
    private readonly database: ServiceDatabase,
    private readonly reconcilers: Reconcilers,
    private readonly handlers: ChangeHandlers,
    metrics: ServiceMetrics,
  ) {
    metrics.gauge(
      {
        name: 'microcluster_change_lag_seconds',
        help: 'How long this member has known of a change that an @OnChange() method has not applied.',
        labelNames: ['handler'],
      },
      () =>
        handlers.all.map(
          ({ label, handler }) => [{ handler: label }, handler.lagMs / 1_000] as const,
        ),
    );
  }

  @ReadinessCheck('changes')
  requireCurrent(): void {
    const required = this.handlers.all.filter(({ options }) => options.readiness);
    const hasData = required.every(({ handler }) => handler.hasApplied);
    for (const { label, handler } of required) {
      const { staleness } = handler;
      if (staleness !== undefined)
        throw new StaleStateError(`${label}() ${staleness}`, { hasData });
    }
  }

  @DoctorCheck('changes')
  async check(): Promise<CheckFinding[]> {
    const names = [JSON.stringify(this.reconcilers.all.map(({ name }) => name))];
    const [problems, failing, looping, ...longRuns] = await diagnostic(() =>
      Promise.all([
        this.tables.problems(),
        this.database.query<AffectedRows>(FAILING, names),
        this.database.query<AffectedRows>(LOOPING, names),
        ...this.reconcilers.all.map((method) => this.diagnoseLongRuns(method)),
      ]),
    );
    return [
      ...problems.map(diagnoseTable),
      ...failing.map(diagnoseFailures),
      ...looping.map(diagnoseLoop),
      ...longRuns.flat(),
      ...this.handlers.all.flatMap(diagnoseHandler),
    ];
  }

  /** With `timeoutMs`, the queue reports a run that ignores its signal. */
  private async diagnoseLongRuns({
    name,
    options,
    runs,
  }: RegisteredMethod): Promise<CheckFinding[]> {
    const now = performance.now();
    const long = [...runs].filter(([, startedAt]) => now - startedAt > LONG_RUN_MS);
    const [job, startedAt = now] = long[0] ?? [];
    if (job === undefined || options.timeoutMs !== undefined) return [];
    const rows = describeRows((job.data as KeyData | null)?.key ?? null, long.length);
    const [{ count = 0 } = {}] = await this.database.query<{ count: number }>(WAITING, [
      JSON.stringify([name]),
    ]);
    const waiting =
      count > 0 ? `, and ${count} ${count === 1 ? 'row is' : 'rows are'} waiting` : '';
    return [
      {
        severity: 'warning',
        summary: `A run of the reconciler "${name}" has not returned`,
        problem: `The reconciler "${name}" has been running for ${seconds(now - startedAt)}${rows}${waiting}`,
        repair: HUNG_REPAIR,
        console: null,
      },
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
    console: null,
  };
}

function diagnoseFailures({ name, key, error, count }: AffectedRows): CheckFinding {
  const summary = `The reconciler "${name}" keeps failing`;
  return {
    severity: 'warning',
    scope: 'cluster',
    summary,
    problem: `${summary}${describeRows(key, count)}: ${error}`,
    repair: `Correct the row or the cause, and it is retried within a minute. To list the errors, run: microctl queue list ${shellWord(name)} --state delayed`,
    console: onQueuePage(
      name,
      'Correct the row or the cause, and it is retried within a minute. The delayed jobs of its queue have the errors',
    ),
  };
}

function diagnoseLoop({ name, key, count }: AffectedRows): CheckFinding {
  const summary = `The reconciler "${name}" keeps triggering itself`;
  return {
    severity: 'warning',
    scope: 'cluster',
    summary,
    problem: `${summary}${describeRows(key, count)}, so its runs are delayed by up to a minute`,
    repair:
      'Append a watchTable() whose option columns omits the columns that the method writes, including those of @UpdateDateColumn() and @VersionColumn()',
    console: null,
  };
}

function diagnoseHandler({ label, handler }: RegisteredHandler): CheckFinding[] {
  const { overdueMs, persistentError } = handler;
  if (overdueMs !== undefined) {
    const summary = `${label}() has not returned`;
    const problem = `${summary} after ${seconds(overdueMs)}, so this member applies no further change`;
    return [{ severity: 'warning', summary, problem, repair: HUNG_REPAIR, console: null }];
  }
  if (persistentError === undefined) return [];
  const summary = `${label}() keeps failing after a change`;
  const repair = 'Correct the data or the cause, and it is retried within a minute';
  return [
    {
      severity: 'warning',
      summary,
      problem: `${summary}: ${persistentError}`,
      repair,
      console: null,
    },
  ];
}

function describeRows(key: string | null, count: number): string {
  const others = count > 1 ? ` and ${count - 1} more` : '';
  return key === null ? '' : ` for the row ${storableText(key, MAX_KEY_LENGTH)}${others}`;
}

function seconds(ms: number): string {
  return `${Math.round(ms / 1_000)} s`;
}
