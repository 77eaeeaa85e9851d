/** The scheduled jobs, and the runs of the selected one. */
import type { RunInfo, ScheduledJobInfo } from '@microcluster/services/schedule';
import { CalendarClock } from 'lucide-preact';
import type { JSX } from 'preact';
import type { Json } from '../../api/client.js';
import { Panel, TablePanel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { Missing, Table, type Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { formatDuration } from '../../format.js';
import { CommandButton, useRows } from './commands.js';
import { actionsColumn, NameLink, selectedOf, State, UnknownName } from './parts.js';

const MAX_RUNS = 20;
/** The doctor's tolerance for the clocks of successive leaders. */
const TOLERATED_SKEW_MS = 60_000;

/** A row of `microctl jobs list`. */
interface Schedule extends Json<Omit<ScheduledJobInfo, 'last'>> {
  readonly last: string | null;
  readonly outcome: string | null;
}

/** A row of `microctl jobs history`. */
type Run = Json<RunInfo>;

const RUN_COLUMNS: readonly Column<Run>[] = [
  {
    title: 'Planned for',
    render: ({ scheduledFor, manual }) => (
      <>
        <Time value={scheduledFor} absolute />
        {manual && <small>Started manually</small>}
      </>
    ),
  },
  { title: 'Outcome', render: ({ outcome }) => <State value={outcome} /> },
  { title: 'Member', render: ({ member }) => member },
  { title: 'Duration', kind: 'number', render: durationOf },
  { title: 'Detail', render: ({ detail }) => detail && <span class="job-name">{detail}</span> },
];

export function Schedules(props: { readonly name: string | undefined }): JSX.Element {
  const schedules = useRows<Schedule>(['jobs', 'list']);
  const selected = selectedOf(schedules.data, props.name)?.name;
  const columns: Column<Schedule>[] = [
    {
      title: 'Name',
      render: ({ name }) => <NameLink tab="schedules" name={name} selected={selected} />,
    },
    { title: 'Schedule', render: ({ schedule }) => <code>{schedule}</code> },
    {
      title: 'State',
      render: ({ state }) => <State value={state === 'unknown' ? 'not in this release' : state} />,
    },
    {
      title: 'Next run',
      render: ({ next }) => (next === null ? <Missing text="None" /> : <Time value={next} />),
    },
    {
      title: 'Last run',
      render: ({ last, outcome }) =>
        last === null || outcome === null ? (
          <Missing text="None" />
        ) : (
          <>
            <State value={outcome} /> <Time value={last} />
          </>
        ),
    },
    ...actionsColumn<Schedule>((schedule) => <ScheduleActions schedule={schedule} />),
  ];
  const empty = (
    <Empty icon={CalendarClock} title="No scheduled jobs">
      The application has not scheduled any.
    </Empty>
  );
  return (
    <>
      <TablePanel
        title="Schedules"
        description="One member runs each job at its planned time."
        resource={schedules}
        columns={columns}
        rowKey={({ name }) => name}
        empty={empty}
      />
      {selected !== undefined && <Runs name={selected} />}
      <UnknownName kind="schedule" rows={schedules.data} name={props.name} />
    </>
  );
}

function ScheduleActions({ schedule }: { readonly schedule: Schedule }): JSX.Element {
  const { name, state, aheadMs = 0 } = schedule;
  if (state === 'unknown') {
    return (
      <CommandButton verb="Remove" subject={name} words={['jobs', 'remove', name]} danger>
        This member's release does not have the job. Removing it deletes its history.
      </CommandButton>
    );
  }
  return (
    <>
      {aheadMs > TOLERATED_SKEW_MS && (
        <CommandButton verb="Reset" subject={name} words={['jobs', 'reset', name]} danger>
          A wrong clock has made the job run future times, so it is waiting. Correct the clocks
          first. After the reset, those times run again.
        </CommandButton>
      )}
      <CommandButton verb="Run" subject={name} words={['jobs', 'run', name]}>
        An extra run starts on this member now. The schedule does not change.
      </CommandButton>
      {state === 'active' && (
        <CommandButton verb="Pause" subject={name} words={['jobs', 'pause', name]}>
          No member starts the job until you resume it. A current run finishes.
        </CommandButton>
      )}
      {state === 'paused' && (
        <CommandButton verb="Resume" subject={name} words={['jobs', 'resume', name]}>
          The job continues at its next planned time.
        </CommandButton>
      )}
    </>
  );
}

function Runs({ name }: { readonly name: string }): JSX.Element {
  const runs = useRows<Run>(['jobs', 'history', name], { limit: String(MAX_RUNS) });
  return (
    <Panel title={`Runs of ${name}`} description={`The newest ${MAX_RUNS}.`}>
      <Loaded resource={runs}>
        {(rows) => (
          <Table
            label="Runs"
            columns={RUN_COLUMNS}
            rows={rows}
            rowKey={(_run, index) => index}
            empty={<Empty icon={CalendarClock} title="No runs yet" />}
          />
        )}
      </Loaded>
    </Panel>
  );
}

function durationOf({ startedAt, finishedAt }: Run): string | undefined {
  if (startedAt === null || finishedAt === null) return undefined;
  const ms = Math.max(0, Date.parse(finishedAt) - Date.parse(startedAt));
  return ms < 1_000 ? `${ms} ms` : formatDuration(ms);
}
