/** When each member was available. */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import type { History, MemberHistory } from '../../../src/history/history.types.js';
import { useOverview } from '../../api/overview.js';
import { Choice } from '../../components/field.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { formatTime } from '../../format.js';
import { useHistory } from '../overview/charts.js';
import { explainAvailability } from '../overview/summary.js';
import { averageOf, formatAvailability, segmentsOf } from './segments.js';

const RANGES = { '1h': '1 hour', '24h': '24 hours' };
const SEGMENTS = 60;

const range = signal<keyof typeof RANGES>('1h');

export function Availability(): JSX.Element {
  const history = useHistory(range.value);
  const description = explainAvailability(useOverview().data);
  const choice = <Choice label="Time range" options={RANGES} selected={range} />;
  return (
    <Panel title="Availability" description={description} actions={choice}>
      <Loaded resource={history}>
        {(data) =>
          data.members.length === 0 ? (
            <Empty title="No measurements yet" />
          ) : (
            <ul class="availability padded">
              {data.members.map((member) => (
                <Row key={member.name} member={member} times={data.times} />
              ))}
            </ul>
          )
        }
      </Loaded>
    </Panel>
  );
}

function Row(props: {
  readonly member: MemberHistory;
  readonly times: History['times'];
}): JSX.Element {
  const { name, availability } = props.member;
  return (
    <li>
      <strong>{name}</strong>
      <div aria-hidden="true">
        {segmentsOf(availability, SEGMENTS).map(({ start, value }) => (
          <i
            key={start}
            class={
              value === null ? '' : value === 1 ? 'good' : value > 0.5 ? 'warning' : 'critical'
            }
            title={`${formatTime((props.times[start] ?? 0) * 1_000)}: ${formatAvailability(value)}`}
          />
        ))}
      </div>
      <span>{formatAvailability(averageOf(availability))}</span>
    </li>
  );
}
