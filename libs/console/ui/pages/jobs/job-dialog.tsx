/** The details of a job, kept current. */
import type { JobDetails as StoredJob } from '@microcluster/services/queue';
import type { JSX } from 'preact';
import type { Json } from '../../api/client.js';
import { useLoader } from '../../api/resource.js';
import { can } from '../../api/session.js';
import { Command } from '../../components/command.js';
import { Details } from '../../components/details.js';
import { Dialog } from '../../components/dialog.js';
import { Notice } from '../../components/notice.js';
import { Loaded } from '../../components/states.js';
import { Missing } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { formatNumber } from '../../format.js';
import { commandLine, read, REFRESH_MS } from './commands.js';
import {
  JOB_STATES,
  MAX_JOBS,
  memberText,
  progressText,
  shortId,
  shownState,
  type Job,
} from './job.js';
import { State } from './parts.js';

/** Only `microctl queue show` has the additional fields. */
type DetailedJob = Job & Partial<Json<StoredJob>>;

export function JobDialog({
  queue,
  job,
}: {
  readonly queue: string;
  readonly job: Job;
}): JSX.Element {
  const maySeeData = can('data:read');
  const words = ['queue', 'show', job.id] as const;
  const load = async (signal: AbortSignal): Promise<DetailedJob> =>
    maySeeData
      ? JSON.parse((await read(words, {}, signal)).message ?? '')
      : findRow(queue, job, signal);
  const current = useLoader(job.id, load, { everyMs: REFRESH_MS });
  return (
    <Dialog title={`Job ${shortId(job)}`} wide>
      <Loaded resource={current}>{(it) => <JobDetails job={it} />}</Loaded>
      {maySeeData ? (
        <Command text={commandLine(words)} />
      ) : (
        <Notice>
          To see the job's data, result and stack, you need the scope <code>data:read</code>.
        </Notice>
      )}
    </Dialog>
  );
}

/** Searches one state at a time, because a backlog would hide a running job in the list of all states. */
async function findRow(queue: string, job: Job, signal: AbortSignal): Promise<Job> {
  for (const state of new Set([job.state, ...JOB_STATES])) {
    const { rows } = await read<Job>(
      ['queue', 'list', queue],
      { state, limit: String(MAX_JOBS) },
      signal,
    );
    const row = rows?.find(({ id }) => id === job.id);
    if (row !== undefined) return row;
  }
  throw new Error(`The job is no longer among the newest ${MAX_JOBS} of any state.`);
}

function JobDetails({ job }: { readonly job: DetailedJob }): JSX.Element {
  const time = (value: string | null | undefined) => value && <Time value={value} absolute />;
  const noData = (
    <Missing text={job.state === 'completed' ? 'Deleted when the job completed' : 'None'} />
  );
  const items = [
    ['ID', <code key="id">{job.id}</code>],
    ['State', <State key="state" value={shownState(job)} />],
    ['Progress', progressText(job)],
    ['Attempts', formatNumber(job.attempts)],
    ['Priority', formatNumber(job.priority)],
    ['Member', memberText(job)],
    ['Unique key', job.uniqueKey],
    ['Concurrency key', job.concurrencyKey],
    ['Created', time(job.createdAt)],
    ['Due', job.canceled ? null : time(job.runAt)],
    ['Finished', time(job.finishedAt)],
    ['Last error', job.error],
    ['Stack', job.stack && <code key="stack">{job.stack}</code>],
    [
      'Result',
      job.resultError ? <Missing key="result" text={job.resultError.message} /> : json(job.result),
    ],
    ['Data', job.createdAt && (json(job.data) ?? noData)],
  ] as const;
  return <Details items={items.filter(([, value]) => value !== undefined && value !== null)} />;
}

function json(value: unknown): JSX.Element | undefined {
  return value === undefined ? undefined : <code>{JSON.stringify(value, undefined, 2)}</code>;
}
