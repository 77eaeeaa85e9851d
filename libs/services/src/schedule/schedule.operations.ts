/** `microctl jobs`, and the schedule's doctor check and gauge. */
import {
  CliCommand,
  CliGroup,
  DoctorCheck,
  type CheckFinding,
  type ConsoleRepair,
  type CliCall,
} from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { diagnostic } from '../common/service-database.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { shellWord } from '../common/validation.js';
import { ClusterSchedule, type ScheduledJobInfo } from './cluster-schedule.js';
import type { RunInfo } from './schedule-table.js';
import { ScheduledJobs } from './scheduled-jobs.js';
import type { Timetable } from './timetable.js';

/** A job may wait this long without a finding, because the clocks of successive leaders differ. */
const TOLERATED_SKEW_MS = 60_000;

@Injectable()
@CliGroup('jobs', 'Inspect, pause and run scheduled jobs')
export class ScheduleOperations {
  constructor(
    private readonly schedule: ClusterSchedule,
    private readonly jobs: ScheduledJobs,
    metrics: ServiceMetrics,
  ) {
    metrics.databaseGauge(
      {
        name: 'microcluster_schedule_next_run_timestamp_seconds',
        help: 'The next planned time of each active job.',
        labelNames: ['name'],
      },
      async () =>
        (await schedule.list()).flatMap(({ name, next }) =>
          next === null ? [] : [[{ name }, next.getTime() / 1_000] as const],
        ),
    );
  }

  @CliCommand('list', {
    description: 'List the scheduled jobs',
    scope: 'jobs:read',
    readOnly: true,
    columns: ['name', 'schedule', 'state', 'next', 'last', 'outcome', 'member'],
  })
  async list(): Promise<object[]> {
    return (await this.schedule.list()).map(({ name, schedule, state, next, aheadMs, last }) => ({
      name,
      schedule,
      state,
      next,
      aheadMs,
      last: last?.scheduledFor ?? null,
      outcome: last?.outcome ?? null,
      member: last?.member ?? null,
    }));
  }

  @CliCommand('history <name>', {
    description: 'List the runs of a job, newest first',
    scope: 'jobs:read',
    readOnly: true,
    options: { '--limit <count>': 'list at most this many runs (default: 20)' },
    columns: ['scheduledFor', 'outcome', 'member', 'manual', 'finishedAt', 'detail'],
  })
  history({ args: [name = ''], options: { limit = '20' } }: CliCall): Promise<RunInfo[]> {
    return this.schedule.runs(name, Number(limit));
  }

  @CliCommand('pause <name>', {
    description: 'Stop starting a job on all members',
    scope: 'jobs:write',
  })
  async pause({ args: [name = ''] }: CliCall): Promise<string> {
    await this.schedule.pause(name);
    return `Paused "${name}"`;
  }

  @CliCommand('resume <name>', {
    description: 'Continue a job at its next planned time',
    scope: 'jobs:write',
  })
  async resume({ args: [name = ''] }: CliCall): Promise<string> {
    await this.schedule.resume(name);
    return `Resumed "${name}"`;
  }

  @CliCommand('run <name>', {
    description: 'Start an extra run on this member now',
    scope: 'jobs:write',
  })
  async run({ args: [name = ''] }: CliCall): Promise<string> {
    await this.schedule.runNow(name);
    return `Started "${name}"`;
  }

  @CliCommand('reset <name>', {
    description: 'Continue a job from now, after a wrong clock has made it run future times',
    scope: 'jobs:write',
    confirm: 'Planned times that have run too early will run again. Reset the job?',
  })
  async reset({ args: [name = ''] }: CliCall): Promise<string> {
    return (await this.schedule.reset(name))
      ? `Reset "${name}"`
      : `"${name}" is not ahead of the clock; nothing was changed`;
  }

  @CliCommand('remove <name>', {
    description: 'Delete the history of a job that the application no longer has',
    scope: 'jobs:write',
  })
  async remove({ args: [name = ''] }: CliCall): Promise<string> {
    await this.schedule.remove(name);
    return `Removed "${name}"`;
  }

  @DoctorCheck('schedule')
  async check(): Promise<CheckFinding[]> {
    return (await diagnostic(() => this.schedule.list())).flatMap((job) => {
      const finding = diagnoseJob(job, this.jobs.byName.get(job.name)?.timetable);
      return finding === undefined ? [] : [{ ...finding, scope: 'cluster' }];
    });
  }
}

function diagnoseJob(
  { name, schedule, state, next, aheadMs, last }: ScheduledJobInfo,
  timetable: Timetable | undefined,
): CheckFinding | undefined {
  const job = `The scheduled job "${name}"`;
  const word = shellWord(name);
  const onPage = (advice: string): ConsoleRepair => ({
    advice,
    actions: [{ kind: 'open-schedule', target: name }],
  });
  if (state === 'paused') {
    return {
      severity: 'info',
      problem: `${job} is paused`,
      summary: `${job} is paused`,
      repair: `To resume it, run: microctl jobs resume ${word}`,
      console: onPage('Resume it when it may run again'),
    };
  }
  if (state !== 'active') return undefined;
  // A schedule that has ended after its last run, such as a single date, is not a problem.
  if (next === null && (last === null || timetable?.next(0) === Infinity)) {
    return {
      severity: 'warning',
      problem: `${job} will never run, because "${schedule}" has no future time`,
      summary: `${job} will never run`,
      repair: 'Correct the schedule, or set disabled: true in @Cron()',
      console: null,
    };
  }
  if (aheadMs > TOLERATED_SKEW_MS) {
    return {
      severity: 'warning',
      problem: `${job} waits for ${Math.round(aheadMs / 60_000)} min, because the clock has gone back over times that have already run`,
      summary: `${job} is delayed, because the clock has gone back`,
      repair: `Check the clocks of all members. To repeat those times instead of waiting, run: microctl jobs reset ${word}`,
      console: onPage(
        'Check the clocks of all members. To repeat those times instead of waiting, reset the job',
      ),
    };
  }
  if (last === null || !['failed', 'interrupted', 'missed'].includes(last.outcome))
    return undefined;
  return {
    severity: 'warning',
    problem: `${job} did not finish its last run (${last.outcome}: ${last.detail})`,
    summary: `${job} did not finish its last run`,
    repair: `To run it now: microctl jobs run ${word}`,
    console: onPage('Run it now, or wait for its next run'),
  };
}
