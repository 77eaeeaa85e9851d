/** The writes of the cluster and their latency. */
import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import type { History, HistoryRange } from '../../../src/history/history.types.js';
import { path } from '../../api/client.js';
import { useResource, type Resource } from '../../api/resource.js';
import { Chart } from '../../components/chart.js';
import { Choice } from '../../components/field.js';
import { Panel } from '../../components/panel.js';
import { Loaded } from '../../components/states.js';

const RANGES: Readonly<Record<HistoryRange, string>> = {
  '15m': '15 min',
  '1h': '1 hour',
  '6h': '6 hours',
  '24h': '24 hours',
};

const range = signal<HistoryRange>('15m');

export function useHistory(span: HistoryRange): Resource<History> {
  return useResource(path`core/features/console/history?range=${span}`, {
    everyMs: span === '15m' ? 5_000 : 15_000,
  });
}

export function Charts(): JSX.Element {
  const history = useHistory(range.value);
  const choice = <Choice label="Time range" options={RANGES} selected={range} />;
  return (
    <Panel title="Database" actions={choice}>
      <Loaded resource={history}>{(data) => <Plots history={data} />}</Loaded>
    </Panel>
  );
}

function Plots({ history }: { readonly history: History }): JSX.Element {
  const missing = history.members.filter((member) => !member.has_metrics).map(({ name }) => name);
  return (
    <>
      <div class="columns padded">
        <Chart
          title="Writes"
          unit="/s"
          times={history.times}
          series={[{ label: 'Transactions', values: history.writes_per_second }]}
          empty="No measurements yet"
        />
        <Chart
          title="Write latency"
          unit=" ms"
          times={history.times}
          series={[
            { label: 'Median', values: history.latency_p50_ms },
            { label: 'p99', values: history.latency_p99_ms },
          ]}
          empty="No writes in this period"
        />
      </div>
      {missing.length > 0 && (
        <p class="panel-footer muted">Measurements are not available for {missing.join(', ')}.</p>
      )}
    </>
  );
}
