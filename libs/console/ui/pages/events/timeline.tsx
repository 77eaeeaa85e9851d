/** The events that the serving member has observed, updated as they happen. */
import { useSignal } from '@preact/signals';
import { Activity } from 'lucide-preact';
import type { JSX } from 'preact';
import { useResource } from '../../api/resource.js';
import { withCommandName } from '../../branding.js';
import { Button } from '../../components/button.js';
import { SearchBox } from '../../components/list/search-box.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { Time } from '../../components/time.js';
import { microctl } from '../../format.js';
import { parameters } from '../../shell/parameters.js';
import { describeEvent, type EventJson } from './describe-event.js';
import './timeline.css';

const FIRST_LIMIT = 100;
/** A member keeps this many events. */
const MAX_LIMIT = 1_000;

export function Timeline(): JSX.Element {
  const limit = useSignal(FIRST_LIMIT);
  const filter = parameters.value.get('search')?.toLowerCase() ?? '';
  const count = filter === '' ? limit.value : MAX_LIMIT;
  const events = useResource<EventJson[]>(`core/1.0/events/recent?limit=${count}`, {
    everyMs: 15_000,
    onEvents: true,
  });
  return (
    <Panel
      title="Timeline"
      description="What this member has observed since it started. New events appear at the top."
      actions={<SearchBox label="Search the events" />}
    >
      <Loaded resource={events}>{(all) => <List events={all} filter={filter} />}</Loaded>
      <div class="panel-footer">
        <code class="muted">{withCommandName(microctl('events'))}</code>
        {events.data?.length === FIRST_LIMIT && count === FIRST_LIMIT && (
          <Button small onClick={() => (limit.value = MAX_LIMIT)}>
            Show older events
          </Button>
        )}
      </div>
    </Panel>
  );
}

function List(props: {
  readonly events: readonly EventJson[];
  readonly filter: string;
}): JSX.Element {
  const rows = props.events
    .map((event) => {
      const [tone, text] = describeEvent(event);
      const kind = event.type === 'feature' ? `${event.feature} ${event.name}` : event.type;
      return { id: event.id, time: event.time, tone, text, source: `${kind} · ${event.member}` };
    })
    .filter(({ text, source }) => `${text} ${source}`.toLowerCase().includes(props.filter));
  if (rows.length === 0) {
    return (
      <Empty
        icon={Activity}
        title={props.events.length === 0 ? 'No events yet' : 'No event matches'}
      >
        Joins, failures, elections and failed jobs appear here as they happen.
      </Empty>
    );
  }
  return (
    <ol class="timeline padded">
      {rows.map(({ id, time, tone, text, source }) => (
        <li key={id} class={tone}>
          <div>
            <p>{text}</p>
            <small class="muted">
              {source} · <Time value={time} absolute />
            </small>
          </div>
          <span class="muted">
            <Time value={time} />
          </span>
        </li>
      ))}
    </ol>
  );
}
