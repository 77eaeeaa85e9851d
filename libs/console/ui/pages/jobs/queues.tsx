/** The queues, with the number of their jobs in each state. */
import { ListTodo } from 'lucide-preact';
import type { JSX } from 'preact';
import { useResource } from '../../api/resource.js';
import { Badge } from '../../components/badge.js';
import { TablePanel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import type { Column } from '../../components/table.js';
import { capitalize, formatDuration, formatNumber } from '../../format.js';
import { CommandButton, REFRESH_MS } from './commands.js';
import { JOB_STATES, QUEUE_PATH, type Queue } from './job.js';
import { actionsColumn, NameLink, selectedOf, State, UnknownName } from './parts.js';
import { QueueJobs } from './queue-jobs.js';

const COUNT_COLUMNS = JOB_STATES.map((state): Column<Queue> => ({
  title: capitalize(state),
  kind: 'number',
  render: (queue) =>
    state === 'failed' && queue.failed > 0 ? (
      <Badge tone="critical">{formatNumber(queue.failed)}</Badge>
    ) : (
      formatNumber(queue[state])
    ),
}));

export function Queues(props: { readonly name: string | undefined }): JSX.Element {
  const queues = useResource<Queue[]>(`${QUEUE_PATH}/queues`, { everyMs: REFRESH_MS });
  const selected = selectedOf(queues.data, props.name);
  const columns: Column<Queue>[] = [
    {
      title: 'Name',
      render: ({ name, longestWaitMs }) => (
        <>
          <NameLink tab="queues" name={name} selected={selected?.name} />
          {longestWaitMs >= 1_000 && <small>Longest wait: {formatDuration(longestWaitMs)}</small>}
        </>
      ),
    },
    { title: 'State', render: ({ paused }) => <State value={paused ? 'paused' : 'active'} /> },
    ...COUNT_COLUMNS,
    ...actionsColumn<Queue>(({ name, paused }) =>
      paused ? (
        <CommandButton verb="Resume" subject={name} words={['queue', 'resume', name]}>
          The members start waiting jobs again.
        </CommandButton>
      ) : (
        <CommandButton verb="Pause" subject={name} words={['queue', 'pause', name]}>
          No member starts a job of this queue until you resume it. Running jobs finish, and the
          application can still add jobs.
        </CommandButton>
      ),
    ),
  ];
  const empty = (
    <Empty icon={ListTodo} title="No queues">
      A queue appears when the application has a handler or a job for it.
    </Empty>
  );
  return (
    <>
      <TablePanel
        title="Queues"
        description="The stored jobs of each queue, by state."
        resource={queues}
        columns={columns}
        rowKey={({ name }) => name}
        empty={empty}
      />
      {selected !== undefined && <QueueJobs key={selected.name} queue={selected} />}
      <UnknownName kind="queue" rows={queues.data} name={props.name} />
    </>
  );
}
