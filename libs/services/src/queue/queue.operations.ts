/** `microctl queue`, and the queue's doctor check and gauges. */
import {
  CliCommand,
  CliGroup,
  ClusterBus,
  DoctorCheck,
  type CheckFinding,
  type CliCall,
} from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { ServiceError } from '../common/service-error.js';
import { diagnostic } from '../common/service-database.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { JOB_STATES, type JobInfo, type JobState, type QueueSummary } from './job-info.js';
import { JobQueue } from './job-queue.js';
import { JobTable } from './job-table.js';
import { diagnoseHandlers, diagnoseQueue, jobs } from './queue-findings.js';
import { summarize } from './queue-summaries.js';
import { RunningJobs } from './running-jobs.js';

/** The doctor reports a handler that is still running this long after its signal has aborted. */
const UNRESPONSIVE_MS = 5_000;

@Injectable()
@CliGroup('queue', 'Inspect, pause, cancel and retry queued jobs')
export class QueueOperations {
  constructor(
    private readonly queue: JobQueue,
    private readonly table: JobTable,
    private readonly running: RunningJobs,
    private readonly bus: ClusterBus,
    metrics: ServiceMetrics,
  ) {
    metrics.databaseGauge(
      {
        name: 'microcluster_queue_jobs',
        help: 'Stored jobs in the cluster, by state.',
        labelNames: ['name', 'state'],
      },
      async () =>
        (await queue.summaries()).flatMap((summary) =>
          JOB_STATES.map((state) => [{ name: summary.name, state }, summary[state]] as const),
        ),
    );
    metrics.databaseGauge(
      {
        name: 'microcluster_queue_longest_wait_seconds',
        help: 'How long the oldest waiting job has been ready.',
        labelNames: ['name'],
      },
      async () =>
        (await queue.summaries()).map(
          ({ name, longestWaitMs }) => [{ name }, longestWaitMs / 1_000] as const,
        ),
    );
  }

  @CliCommand('list [name]', {
    description: 'Count the jobs of every name, or list the newest jobs of one name',
    scope: 'jobs:read',
    readOnly: true,
    options: {
      '--state <state>': `list only jobs in this state: ${JOB_STATES.join('|')}`,
      '--limit <count>': 'list at most this many jobs (default: 100)',
    },
    columns: [],
  })
  async list({ args: [name], options: { state, limit } }: CliCall): Promise<readonly object[]> {
    if (name === undefined) {
      if (state !== undefined || limit !== undefined) {
        throw new ServiceError(
          'INVALID_ARGUMENT',
          '--state and --limit need a name: queue list NAME',
        );
      }
      return this.queue.summaries();
    }
    await this.require(name);
    const jobs = await this.queue.list(name, {
      ...(state !== undefined && { state: state as JobState }),
      ...(limit !== undefined && { limit: Number(limit) }),
    });
    // Scripts read the columns by position, so a queue without bound jobs keeps those of earlier releases.
    if (!jobs.some(({ bound }) => bound)) return jobs.map(rowOf);
    return jobs.map((job) => ({ ...rowOf(job), bound: job.bound ?? false }));
  }

  @CliCommand('show <id>', {
    description: 'Print a job with its data, result and stack',
    scope: 'data:read',
    readOnly: true,
  })
  async show({ args: [id = ''] }: CliCall): Promise<string> {
    const job = await this.queue.get(id);
    if (job === undefined) throw new ServiceError('NOT_FOUND', `The job ${id} does not exist`);
    return printableJson(job);
  }

  @CliCommand('pause <name>', {
    description: 'Stop starting jobs of this name on all members',
    scope: 'jobs:write',
  })
  async pause({ args: [name = ''] }: CliCall): Promise<string> {
    await this.require(name);
    await this.queue.pause(name);
    return `Paused "${name}". Running jobs will finish`;
  }

  @CliCommand('resume <name>', {
    description: 'Start jobs of this name again',
    scope: 'jobs:write',
  })
  async resume({ args: [name = ''] }: CliCall): Promise<string> {
    await this.require(name);
    await this.queue.resume(name);
    return `Resumed "${name}"`;
  }

  @CliCommand('run <id>', { description: 'Start a delayed job now', scope: 'jobs:write' })
  async run({ args: [id = ''] }: CliCall): Promise<string> {
    await this.queue.runNow(id);
    return `The job ${id} is ready to start`;
  }

  @CliCommand('cancel <id>', {
    description: 'Cancel a waiting or running job',
    scope: 'jobs:write',
  })
  async cancel({ args: [id = ''] }: CliCall): Promise<string> {
    await this.queue.cancel(id);
    return `Canceled the job ${id}. If it is running, it ends when its handler returns`;
  }

  @CliCommand('retry <id-or-name>', {
    description: 'Retry a failed job, or all failed jobs of a name that were not canceled',
    scope: 'jobs:write',
  })
  async retry({ args: [which = ''] }: CliCall): Promise<string> {
    if ((await this.find(which)) !== undefined)
      return `Retrying ${jobs(await this.queue.retryFailed(which))}`;
    await this.queue.retry(which);
    return `Retrying the job ${which}`;
  }

  @CliCommand('remove <id>', {
    description: 'Delete a job that is not running',
    scope: 'jobs:write',
  })
  async remove({ args: [id = ''] }: CliCall): Promise<string> {
    await this.queue.remove(id);
    return `Deleted the job ${id}`;
  }

  @CliCommand('clear <name> <state>', {
    description: 'Delete all delayed, waiting, completed, failed or canceled jobs of a name',
    scope: 'jobs:write',
    options: { '--keep-canceled': 'with the state failed, keep the jobs that were canceled' },
    confirm: 'The jobs cannot be recovered. Delete them?',
  })
  async clear({ args: [name = '', state], options }: CliCall): Promise<string> {
    await this.require(name);
    const keepCanceled = options['keepCanceled'] === true;
    const count = await this.queue.clear(name, state as Exclude<JobState, 'active'>, {
      keepCanceled,
    });
    return `Deleted ${jobs(count)}`;
  }

  @DoctorCheck('queue')
  async check(): Promise<CheckFinding[]> {
    const stored = await diagnostic(() => this.table.groups());
    const canceled = await diagnostic(() => this.table.canceledCounts());
    const groups = stored.map((it) => ({
      ...it,
      failed: it.failed - (canceled.get(it.storedName) ?? 0),
    }));
    const unresponsive = this.running.unresponsive(UNRESPONSIVE_MS);
    return summarize(
      groups,
      unresponsive.map(({ job }) => job.name),
    ).flatMap((summary) => [
      ...diagnoseQueue(
        summary,
        groups.filter(({ name }) => name === summary.name),
        this.bus.unreachableMembers,
      ),
      ...diagnoseHandlers(unresponsive.filter(({ job }) => job.name === summary.name)),
    ]);
  }

  private async find(name: string): Promise<QueueSummary | undefined> {
    return (await this.queue.summaries()).find((summary) => summary.name === name);
  }

  /** Keeps a mistyped name from looking like a success. */
  private async require(name: string): Promise<void> {
    if ((await this.find(name)) !== undefined) return;
    throw new ServiceError(
      'NOT_FOUND',
      `There is no handler and no job with the name "${name}"; see microctl queue list`,
    );
  }
}

/** `microctl` would escape invisible characters, such as a no-break space, in a form that is not JSON. */
function printableJson(value: object): string {
  return JSON.stringify(value, undefined, 2).replaceAll(/(?![\n ])[\p{C}\p{Z}]/gu, (character) =>
    character.replaceAll(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}

function rowOf(job: JobInfo): object {
  const {
    id,
    state,
    attempts,
    priority,
    member,
    runAt,
    error,
    progress = null,
    canceled = false,
  } = job;
  return { id, state, attempts, priority, member, runAt, error, progress, canceled };
}
