/** The size of the database, the memory that limits it, and the tables that fill it. */
import type { Overview, OverviewMember } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { TableSizes } from '../../../src/data/data.types.js';
import { isDatabaseDown, request } from '../../api/client.js';
import { useOverview } from '../../api/overview.js';
import { useLoader } from '../../api/resource.js';
import { can } from '../../api/session.js';
import type { Tone } from '../../components/badge.js';
import { Button } from '../../components/button.js';
import { Panel } from '../../components/panel.js';
import { Progress } from '../../components/progress.js';
import { Loaded } from '../../components/states.js';
import { formatBytes, formatTime } from '../../format.js';
import { membersWithMeters } from './notable-members.js';

/** Measuring the tables reads the whole database, so a larger one is measured only after a click. */
const MAX_AUTOMATIC_BYTES = 64 * 1024 * 1024;
/** Longer than the member's timeout, whose message is more specific. */
const MEASURE_TIMEOUT_MS = 35_000;

export function Capacity(): JSX.Element | null {
  const { data } = useOverview();
  if (data?.initialized !== true) return null;
  const shown = membersWithMeters(data);
  return (
    <Panel title="Capacity">
      <div class="capacity columns padded">
        <div class="stack">
          <h3>Database</h3>
          <DatabaseSize database={data.database} />
          <h3>Memory</h3>
          {shown.map((member) => (
            <Memory key={member.name} member={member} />
          ))}
          {shown.length < data.members.length && (
            <p class="muted">These members have the least available memory.</p>
          )}
        </div>
        {can('data:read') && <LargestTables databaseBytes={data.database.size ?? Infinity} />}
      </div>
    </Panel>
  );
}

function DatabaseSize({ database }: { readonly database: Overview['database'] }): JSX.Element {
  const { size, limit } = database;
  if (size === null) return <p class="muted">The size is unknown.</p>;
  if (limit === null) return <p>{formatBytes(size)}</p>;
  return (
    <>
      <Progress
        role="meter"
        label="Size"
        fraction={Math.min(1, size / limit)}
        tone={toneOf(size / limit)}
        detail={`${formatBytes(size)} of about ${formatBytes(limit)}`}
      />
      <p class="muted">
        Members keep the database in memory. At this limit, the member with the least memory rejects
        new rows.
      </p>
    </>
  );
}

function Memory({ member: { name, memory } }: { readonly member: OverviewMember }): JSX.Element {
  if (!memory) return <Progress role="meter" label={name} fraction={0} detail="Unknown" />;
  const { used, available, total } = memory;
  return (
    <Progress
      role="meter"
      label={name}
      fraction={Math.min(1, used / total)}
      tone={toneOf(1 - available / total)}
      detail={`${formatBytes(used)} of ${formatBytes(total)} · ${formatBytes(available)} available`}
    />
  );
}

function toneOf(fraction: number): Tone | undefined {
  if (fraction >= 0.95) return 'critical';
  return fraction >= 0.8 ? 'warning' : undefined;
}

function LargestTables({ databaseBytes }: { readonly databaseBytes: number }): JSX.Element {
  const clicks = useSignal(0);
  const isWanted =
    clicks.value > 0 || (databaseBytes <= MAX_AUTOMATIC_BYTES && !isDatabaseDown.value);
  // The resource also loads when the tab becomes visible and after every action. Only a click measures again.
  let measured: (TableSizes & { readonly at: number }) | undefined;
  const sizes = useLoader(
    isWanted ? `sizes ${clicks.value}` : undefined,
    async (signal) =>
      (measured ??= {
        ...(await request<TableSizes>('GET', 'core/features/console/tables/sizes', {
          signal,
          timeoutMs: MEASURE_TIMEOUT_MS,
        })),
        at: Date.now(),
      }),
    { retries: false },
  );
  return (
    <div class="stack">
      <h3>Largest tables</h3>
      {isWanted && <Loaded resource={sizes}>{(data) => <Sizes sizes={data} />}</Loaded>}
      <div class="actions">
        <Button small disabled={isDatabaseDown.value} onClick={() => (clicks.value += 1)}>
          Measure
        </Button>
        <span class="muted">
          {sizes.data === undefined
            ? 'Reads the whole database once.'
            : `With indexes, as of ${formatTime(sizes.data.at)}`}
        </span>
      </div>
    </div>
  );
}

function Sizes({ sizes: { tables, other, free } }: { readonly sizes: TableSizes }): JSX.Element {
  const rows = [
    ...tables,
    { name: 'Other and internal tables', bytes: other },
    { name: 'Free for new rows', bytes: free },
  ].filter(({ bytes }) => bytes > 0);
  const total = rows.reduce((sum, { bytes }) => sum + bytes, 0);
  return (
    <div class="stack">
      {rows.map(({ name, bytes }, index) => (
        <Progress
          key={index}
          role="meter"
          label={name}
          fraction={bytes / total}
          tone={index < tables.length ? undefined : 'neutral'}
          detail={formatBytes(bytes)}
        />
      ))}
    </div>
  );
}
