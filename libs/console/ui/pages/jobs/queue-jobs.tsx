/** The jobs of one queue. */
import type { JobState, QueueSummary } from '@microcluster/services/queue';
import { useSignal } from '@preact/signals';
import { ListTodo } from 'lucide-preact';
import type { JSX } from 'preact';
import { openDialog } from '../../components/dialog.js';
import { Choice } from '../../components/field.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { Table, type Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { count, formatNumber } from '../../format.js';
import { CommandButton, useRows } from './commands.js';
import { JobDialog } from './job-dialog.js';
import {
  JOB_STATES,
  MAX_JOBS,
  memberText,
  progressText,
  shortId,
  shownState,
  type Job,
} from './job.js';
import { actionsColumn, State } from './parts.js';

const FILTERS = {
  all: 'All',
  delayed: 'Delayed',
  waiting: 'Waiting',
  active: 'Active',
  completed: 'Completed',
  failed: 'Failed',
};

const columnsOf = (queue: QueueSummary): Column<Job>[] => [
  {
    title: 'Job',
    render: (job) => (
      <button
        type="button"
        class="link mono"
        aria-haspopup="dialog"
        onClick={() => openDialog(<JobDialog queue={queue.name} job={job} />)}
      >
        {shortId(job)}
      </button>
    ),
  },
  { title: 'State', render: (job) => <State value={shownState(job)} /> },
  { title: 'Progress', render: (job) => excerpt(progressText(job)) },
  { title: 'Attempts', kind: 'number', render: ({ attempts }) => formatNumber(attempts) },
  { title: 'Member', render: memberText },
  { title: 'Due', render: ({ runAt, canceled }) => !canceled && <Time value={runAt} /> },
  { title: 'Last error', render: ({ error }) => excerpt(error) },
  ...actionsColumn<Job>((job) => <JobActions job={job} />),
];

function excerpt(text: string | null): JSX.Element | null {
  return text ? <span class="job-excerpt">{text}</span> : null;
}

export function QueueJobs({ queue }: { readonly queue: QueueSummary }): JSX.Element {
  const filter = useSignal<keyof typeof FILTERS>('all');
  const state = filter.value === 'all' ? undefined : filter.value;
  const jobs = useRows<Job>(['queue', 'list', queue.name], {
    limit: String(MAX_JOBS),
    ...(state !== undefined && { state }),
  });
  const states: readonly JobState[] = state === undefined ? JOB_STATES : [state];
  const total = states.reduce((sum, it) => sum + queue[it], 0);
  const choice = <Choice label="State" options={FILTERS} selected={filter} />;
  return (
    <Panel title={`Jobs of ${queue.name}`} actions={choice}>
      <Loaded resource={jobs}>
        {(rows) => (
          <Table
            label="Jobs"
            columns={columnsOf(queue)}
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
      {state !== 'completed' && state !== 'failed' && !job.canceled && (
        <CommandButton
          verb="Cancel"
          confirm="Cancel job"
          dismiss="Keep job"
          subject={subject}
          words={['queue', 'cancel', id]}
          danger
        >
          The job counts as failed, and runs again only if you retry it. A running job ends when its
          handler stops.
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
  readonly queue: QueueSummary;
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
          Each failed job waits in the queue again, and gets all its attempts. Canceled jobs are
          skipped.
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
