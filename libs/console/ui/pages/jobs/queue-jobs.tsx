/** The jobs of one queue. */
import type { ListPage } from '@microcluster/nest/lists';
import { ListTodo } from 'lucide-preact';
import type { JSX } from 'preact';
import { openDialog } from '../../components/dialog.js';
import { Choice } from '../../components/field.js';
import type { FilterField } from '../../components/list/filters.js';
import { isNarrowed, List, useList, type ListColumn } from '../../components/list/list.js';
import { Panel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import { Time } from '../../components/time.js';
import { capitalize, count, formatNumber } from '../../format.js';
import { parameters, setParameters } from '../../shell/parameters.js';
import { CommandButton, REFRESH_MS } from './commands.js';
import { JobDialog } from './job-dialog.js';
import {
  JOB_STATES,
  memberText,
  progressText,
  QUEUE_PATH,
  shortId,
  shownState,
  type Job,
  type JobState,
  type Queue,
} from './job.js';
import { actionsColumn, State } from './parts.js';

const STATE_OPTIONS = Object.fromEntries(['all', ...JOB_STATES].map((it) => [it, capitalize(it)]));

const FIELDS: readonly FilterField[] = [
  { name: 'error', label: 'Last error' },
  { name: 'member', label: 'Member' },
  { name: 'attempts', label: 'Attempts' },
  { name: 'progress', label: 'Progress' },
  { name: 'runAt', label: 'Due', isTime: true },
];

const columns = (): ListColumn<Job>[] => [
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
  { title: 'State', sortBy: 'state', render: (job) => <State value={shownState(job)} /> },
  { title: 'Progress', render: (job) => excerpt(progressText(job)) },
  {
    title: 'Attempts',
    sortBy: 'attempts',
    kind: 'number',
    render: ({ attempts }) => formatNumber(attempts),
  },
  { title: 'Member', sortBy: 'member', render: memberText },
  {
    title: 'Due',
    sortBy: 'runAt',
    render: ({ runAt, canceled }) => !canceled && <Time value={runAt} />,
  },
  { title: 'Last error', sortBy: 'error', render: ({ error }) => excerpt(error) },
  ...actionsColumn<Job>((job) => <JobActions job={job} />),
];

function excerpt(text: string | null): JSX.Element | null {
  return text ? <span class="job-excerpt">{text}</span> : null;
}

export function QueueJobs({ queue }: { readonly queue: Queue }): JSX.Element {
  const path = `${QUEUE_PATH}/jobs`;
  const list = useList<ListPage<Job>>(path, { queue: queue.name }, { everyMs: REFRESH_MS });
  const state = JOB_STATES.find((it) => it === parameters.value.get('state'));
  const selected = {
    get value(): string {
      return state ?? 'all';
    },
    set value(next: string) {
      setParameters({ state: next === 'all' ? undefined : next, offset: undefined });
    },
  };
  const choice = <Choice label="State" options={STATE_OPTIONS} selected={selected} />;
  return (
    <Panel title={`Jobs of ${queue.name}`} actions={choice}>
      <List<Job, ListPage<Job>>
        label="Jobs"
        list={list}
        columns={columns}
        fields={FIELDS}
        rowKey={({ id }) => id}
        empty={<Empty icon={ListTodo} title={`No ${state ?? 'stored'} jobs`} />}
        exportPath={`${path}/export`}
        fileName={`${queue.name}-jobs`}
      >
        {/* These actions would also change the jobs that a search leaves out. */}
        {!isNarrowed(parameters.value) && <BulkActions queue={queue} state={state} />}
      </List>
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
          The job runs again only if you retry it. A running job ends when its handler stops.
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
    <>
      {queue.failed > 0 && (state ?? 'failed') === 'failed' && (
        <CommandButton
          verb="Retry all failed"
          subject={`jobs of ${name}`}
          words={['queue', 'retry', name]}
        >
          {`This retries ${count(queue.failed, 'failed job')}. Each waits in the queue again, and gets all its attempts. Canceled jobs are skipped.`}
        </CommandButton>
      )}
      {state !== undefined && state !== 'active' && queue[state] > 0 && (
        <CommandButton
          verb={`Delete all ${state}`}
          subject={`jobs of ${name}`}
          words={['queue', 'clear', name, state]}
          flags={state === 'failed' ? { keepCanceled: '--keep-canceled' } : {}}
          danger
        >
          {`This deletes ${count(queue[state], `${state} job`)}. The jobs and their data cannot be recovered.`}
        </CommandButton>
      )}
    </>
  );
}
