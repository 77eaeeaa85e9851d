/** The routes with which the console lists queues and jobs. Unlike `JobQueue`, they count canceled jobs separately. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { ManagementRoute, type ManagementRequest } from '@microcluster/nest';
import {
  exportList,
  parseListQuery,
  SqlList,
  streamRows,
  type ExportValue,
  type ListPage,
  type SqlListColumn,
} from '@microcluster/nest/lists';
import { Injectable } from '@nestjs/common';
import { ServiceError } from '../common/service-error.js';
import { parse } from '../common/validation.js';
import {
  INFO_COLUMNS,
  JOB_STATES,
  selection,
  toJobInfo,
  type InfoRow,
  type JobInfo,
  type QueueSummary,
} from './job-info.js';
import { JobQueue } from './job-queue.js';
import { UNIQUE_KEY } from './job-schema.js';
import { JobTable } from './job-table.js';
import { jobNameSchema } from './queue-options.js';
import { sum } from './queue-summaries.js';
import { identityIn, isBound, isJobOf, parseStoredName } from './stored-names.js';

const READ = { scope: 'jobs:read' };
const STATES = [...JOB_STATES, 'canceled'] as const;

/** What a caller without the scope `data:read` may see of a job. */
const FIELDS = [
  'id',
  'state',
  'attempts',
  'priority',
  'member',
  'bound',
  'createdAt',
  'runAt',
  'finishedAt',
  'error',
  'progress',
  'canceled',
] as const;

const time = (name: string, column: string): SqlListColumn => ({
  name,
  value: `strftime('%Y-%m-%dT%H:%M:%fZ', ${column} / 1000.0, 'unixepoch')`,
  sort: column,
});
const IDENTITY = identityIn('job.name');
const COLUMNS: readonly SqlListColumn[] = [
  ...['id', 'attempts', 'priority', 'error', 'progress'].map((name) => ({
    name,
    value: `job.${name}`,
  })),
  {
    name: 'state',
    value: `CASE WHEN job.state = 'failed' AND job.canceled THEN 'canceled'
      WHEN job.state IN ('${JOB_STATES.join("', '")}') THEN job.state ELSE 'waiting' END`,
  },
  {
    name: 'member',
    value: `iif(${isBound('job.name')}, substr(${IDENTITY}, 1, instr(${IDENTITY}, '/') - 1), job.member)`,
  },
  time('runAt', 'job.run_at'),
];
/** They are searched but not listed, so that an operator finds the job of a device or a customer. */
const DATA_COLUMNS: readonly SqlListColumn[] = [
  { name: 'data', value: 'job.data' },
  { name: 'uniqueKey', value: UNIQUE_KEY },
];

@Injectable()
export class QueueRoutes {
  constructor(
    private readonly queue: JobQueue,
    private readonly table: JobTable,
    private readonly dataSource: DqliteDataSource,
  ) {}

  @ManagementRoute('GET', 'queue/queues', READ)
  async queues(): Promise<(QueueSummary & { canceled: number })[]> {
    const [summaries, counts] = await Promise.all([
      this.queue.summaries(),
      this.table.canceledCounts(),
    ]);
    return summaries.map((summary) => {
      const own = [...counts].filter(([stored]) => parseStoredName(stored).name === summary.name);
      const canceled = Math.min(summary.failed, sum(own.map(([, count]) => count)));
      return { ...summary, failed: summary.failed - canceled, canceled };
    });
  }

  @ManagementRoute('GET', 'queue/jobs', READ)
  async jobs(request: ManagementRequest): Promise<ListPage<object>> {
    const list = listOf(request);
    const page = await this.dataSource.readTransaction(
      (manager) =>
        list.page<InfoRow>(INFO_COLUMNS, (sql, parameters) => manager.query(sql, [...parameters])),
      { signal: request.signal, consistency: 'linearizable' },
    );
    return { ...page, rows: page.rows.map((row) => listed(toJobInfo(row))) };
  }

  @ManagementRoute('GET', 'queue/jobs/export', { ...READ, audit: 'queue.export' })
  async export(request: ManagementRequest): Promise<unknown> {
    request.audit({ target: request.query.get('queue') ?? '' });
    const statement = listOf(request).all(INFO_COLUMNS);
    const rows = exported(streamRows<InfoRow>(this.dataSource, statement, request.signal));
    return exportList(request.query, async () => ({ columns: FIELDS, rows }));
  }

  @ManagementRoute('GET', 'queue/job', READ)
  async job({ query, hasScope }: ManagementRequest): Promise<object> {
    const job = await this.queue.get(query.get('id') ?? '');
    if (job === undefined) throw new ServiceError('NOT_FOUND', 'The job no longer exists');
    return hasScope('data:read') ? job : listed(job);
  }
}

/** The jobs that were added or retried last come first. */
function listOf({ query, hasScope }: ManagementRequest): SqlList {
  const name = parse(jobNameSchema, query.get('queue'), 'job name');
  const state = STATES.find((candidate) => candidate === query.get('state'));
  if (state === undefined && query.has('state')) {
    throw new ServiceError('INVALID_ARGUMENT', `The state must be one of ${STATES.join(', ')}`);
  }
  const { states, condition } = selection(state, true);
  const where = `job.state IN (SELECT value FROM json_each(?)) AND ${isJobOf('?')} AND ${condition}`;
  return new SqlList(
    {
      from: 'cluster_jobs AS job',
      where: [where, [JSON.stringify(states), name, name]],
      columns: hasScope('data:read') ? [...COLUMNS, ...DATA_COLUMNS] : COLUMNS,
      order: ['job.number DESC'],
      key: ['job.number'],
    },
    parseListQuery(query),
  );
}

function listed(job: JobInfo): object {
  return Object.fromEntries(FIELDS.map((name) => [name, job[name]]));
}

async function* exported(rows: AsyncIterable<InfoRow>): AsyncGenerator<ExportValue[]> {
  for await (const row of rows) {
    const job = { bound: false, canceled: false, progress: null, ...toJobInfo(row) };
    const state = job.state === 'failed' && job.canceled ? 'canceled' : job.state;
    yield FIELDS.map((name) => exportValueOf(name === 'state' ? state : job[name]));
  }
}

function exportValueOf(value: unknown): ExportValue {
  return value === null || typeof value === 'string' ? value : { json: JSON.stringify(value) };
}
