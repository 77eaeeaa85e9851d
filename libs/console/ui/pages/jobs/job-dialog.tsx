/** The details of a job, kept current. */
import type { JobDetails as StoredJob } from '@microcluster/services/queue';
import type { JSX } from 'preact';
import { path, type Json } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { can } from '../../api/session.js';
import { Command } from '../../components/command.js';
import { Details } from '../../components/details.js';
import { Dialog } from '../../components/dialog.js';
import { Notice } from '../../components/notice.js';
import { Loaded } from '../../components/states.js';
import { Missing } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { formatNumber } from '../../format.js';
import { commandLine, REFRESH_MS } from './commands.js';
import { memberText, progressText, QUEUE_PATH, shortId, shownState, type Job } from './job.js';
import { State } from './parts.js';

/** The additional fields need the scope `data:read`. */
type DetailedJob = Job & Partial<Json<StoredJob>>;

export function JobDialog({ job }: { readonly job: Job }): JSX.Element {
  const target = QUEUE_PATH + path`/job?id=${job.id}`;
  const current = useResource<DetailedJob>(target, { everyMs: REFRESH_MS });
  return (
    <Dialog title={`Job ${shortId(job)}`} wide>
      <Loaded resource={current}>{(it) => <JobDetails job={it} />}</Loaded>
      {can('data:read') ? (
        <Command text={commandLine(['queue', 'show', job.id])} />
      ) : (
        <Notice>
          To see the job's data, result and stack, you need the scope <code>data:read</code>.
        </Notice>
      )}
    </Dialog>
  );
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
    ['Data', can('data:read') ? (json(job.data) ?? noData) : null],
  ] as const;
  return <Details items={items.filter(([, value]) => value !== undefined && value !== null)} />;
}

function json(value: unknown): JSX.Element | undefined {
  return value === undefined ? undefined : <code>{JSON.stringify(value, undefined, 2)}</code>;
}
