/** The jobs of one queue, and the details of a job. */
import { useSignal } from '@preact/signals';
import { ListTodo } from 'lucide-preact';
import type { JSX } from 'preact';
import { useLoader } from '../../api/resource.js';
import { can } from '../../api/session.js';
import { Command } from '../../components/command.js';
import { Details } from '../../components/details.js';
import { Dialog, openDialog } from '../../components/dialog.js';
import { Choice } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { Missing, Table, type Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { count, formatNumber } from '../../format.js';
import { CommandButton, commandLine, read, useRows } from './commands.js';
import { actionsColumn, State } from './parts.js';

export const JOB_STATES = ['delayed', 'waiting', 'active', 'completed', 'failed'] as const;
type JobState = (typeof JOB_STATES)[number];

/** A row of `microctl queue list`. */
export interface Queue extends Readonly<Record<JobState, number>> {
  readonly name: string;
  readonly paused: boolean;
  readonly longestWaitMs: number;
}

/** A row of `microctl queue list NAME`. */
interface Job {
  readonly id: string;
  readonly state: JobState;
  readonly attempts: number;
  readonly priority: number;
  readonly member: string | null;
  readonly runAt: string;
  readonly error: string | null;
}

/** The output of `microctl queue show`. */
interface JobWithData extends Job {
  readonly uniqueKey: string | null;
  readonly createdAt: string;
  readonly finishedAt: string | null;
  readonly data?: unknown;
}

const MAX_JOBS = 100;
const FILTERS = {
  all: 'All',
  delayed: 'Delayed',
  waiting: 'Waiting',
  active: 'Active',
  completed: 'Completed',
  failed: 'Failed',
};

const COLUMNS: readonly Column<Job>[] = [
  {
    title: 'Job',
    render: (job) => (
      <button
        type="button"
        class="link mono"
        aria-haspopup="dialog"
        onClick={() => openDialog(<JobDialog job={job} />)}
      >
        {shortId(job)}
      </button>
    ),
  },
  { title: 'State', render: ({ state }) => <State value={state} /> },
  { title: 'Attempts', kind: 'number', render: ({ attempts }) => formatNumber(attempts) },
  { title: 'Member', render: ({ member }) => member },
  { title: 'Due', render: ({ runAt }) => <Time value={runAt} /> },
  { title: 'Last error', render: ({ error }) => error && <span class="job-error">{error}</span> },
];

export function QueueJobs({ queue }: { readonly queue: Queue }): JSX.Element {
  const filter = useSignal<keyof typeof FILTERS>('all');
  const state = filter.value === 'all' ? undefined : filter.value;
  const jobs = useRows<Job>(['queue', 'list', queue.name], {
    limit: String(MAX_JOBS),
    ...(state !== undefined && { state }),
  });
  const states: readonly JobState[] = state === undefined ? JOB_STATES : [state];
  const total = states.reduce((sum, it) => sum + queue[it], 0);
  const choice = (
    <Choice
      label="State"
      options={FILTERS}
      value={filter.value}
      onChange={(value) => (filter.value = value)}
    />
  );
  return (
    <Panel title={`Jobs of ${queue.name}`} actions={choice}>
      <Loaded resource={jobs}>
        {(rows) => (
          <Table
            label="Jobs"
            columns={[...COLUMNS, ...actionsColumn<Job>((job) => <JobActions job={job} />)]}
            rows={rows}
            rowKey={({ id }) => id}
            empty={<Empty icon={ListTodo} title={`No ${state ?? 'stored'} jobs`} />}
          />
        )}
      </Loaded>
      {total > 0 && (
        <div class="panel-footer">
          <span class="muted">
            {total > MAX_JOBS && `The newest ${MAX_JOBS} of `}
            {count(total, 'job')}
          </span>
          <BulkActions queue={queue} state={state} />
        </div>
      )}
    </Panel>
  );
}

function JobActions({ job }: { readonly job: Job }): JSX.Element {
  const { id, state } = job;
  const subject = `job ${shortId(job)}`;
  return (
    <>
      {state === 'failed' && (
        <CommandButton verb="Retry" subject={subject} words={['queue', 'retry', id]}>
          The job waits in its queue again, and gets all its attempts.
        </CommandButton>
      )}
      {state === 'delayed' && (
        <CommandButton verb="Run" subject={subject} words={['queue', 'run', id]}>
          The job's delay ends now.
        </CommandButton>
      )}
      {state !== 'active' && (
        <CommandButton verb="Delete" subject={subject} words={['queue', 'remove', id]} danger>
          The job and its data cannot be recovered.
        </CommandButton>
      )}
    </>
  );
}

function BulkActions(props: {
  readonly queue: Queue;
  readonly state: JobState | undefined;
}): JSX.Element {
  const { queue, state } = props;
  const { name } = queue;
  return (
    <div class="actions">
      {queue.failed > 0 && (state ?? 'failed') === 'failed' && (
        <CommandButton
          verb="Retry all failed"
          subject={`jobs of ${name}`}
          words={['queue', 'retry', name]}
        >
          Each failed job waits in the queue again, and gets all its attempts.
        </CommandButton>
      )}
      {state !== undefined && state !== 'active' && (
        <CommandButton
          verb={`Delete all ${state}`}
          subject={`jobs of ${name}`}
          words={['queue', 'clear', name, state]}
          danger
        >
          The jobs and their data cannot be recovered.
        </CommandButton>
      )}
    </div>
  );
}

function JobDialog({ job }: { readonly job: Job }): JSX.Element {
  const maySeeData = can('data:read');
  const words = ['queue', 'show', job.id] as const;
  const shown = useLoader(maySeeData ? job.id : undefined, async (signal) => {
    const { message = '' } = await read(words, {}, signal);
    return JSON.parse(message) as JobWithData;
  });
  return (
    <Dialog title={`Job ${shortId(job)}`} wide>
      {maySeeData ? (
        <>
          <Loaded resource={shown}>{(full) => <JobDetails job={full} />}</Loaded>
          <Command text={commandLine(words)} />
        </>
      ) : (
        <>
          <JobDetails job={job} />
          <Notice>
            To see the job's data, you need the scope <code>data:read</code>.
          </Notice>
        </>
      )}
    </Dialog>
  );
}

function JobDetails({ job }: { readonly job: Job & Partial<JobWithData> }): JSX.Element {
  const time = (value: string | null | undefined) => value && <Time value={value} absolute />;
  const items = [
    ['ID', <code key="id">{job.id}</code>],
    ['State', <State key="state" value={job.state} />],
    ['Attempts', formatNumber(job.attempts)],
    ['Priority', formatNumber(job.priority)],
    ['Member', job.member],
    ['Unique key', job.uniqueKey],
    ['Created', time(job.createdAt)],
    ['Due', time(job.runAt)],
    ['Finished', time(job.finishedAt)],
    ['Last error', job.error],
    ['Data', job.createdAt && <JobData key="data" job={job} />],
  ] as const;
  return <Details items={items.filter(([, value]) => value !== undefined && value !== null)} />;
}

function JobData({ job }: { readonly job: Job & Partial<JobWithData> }): JSX.Element {
  if (job.state === 'completed') return <Missing text="Deleted when the job completed" />;
  if (job.data === undefined) return <Missing text="None" />;
  return <code>{JSON.stringify(job.data, undefined, 2)}</code>;
}

/** IDs start with a timestamp, so their ends tell them apart. */
function shortId({ id }: Job): string {
  return id.slice(-8);
}
