/** What the tables of the Jobs page share. */
import type { ComponentChildren, JSX } from 'preact';
import type { Resource } from '../../api/resource.js';
import { can } from '../../api/session.js';
import { Badge, type Tone } from '../../components/badge.js';
import { Panel } from '../../components/panel.js';
import { Loaded } from '../../components/states.js';
import { Missing, Table, type Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { capitalize } from '../../format.js';
import { href } from '../../shell/router.js';

/** The states of schedules, runs, queues and jobs. All others are neutral. */
const TONES = new Map<string, Tone>([
  ['active', 'good'],
  ['finished', 'good'],
  ['completed', 'good'],
  ['running', 'info'],
  ['paused', 'warning'],
  ['canceling', 'warning'],
  ['interrupted', 'warning'],
  ['missed', 'warning'],
  ['failed', 'critical'],
]);

export function State({ value }: { readonly value: string }): JSX.Element {
  return <Badge tone={TONES.get(value) ?? 'neutral'}>{capitalize(value)}</Badge>;
}

export function TimeOrNone({ value }: { readonly value: string | null }): JSX.Element {
  return value === null ? <Missing text="None" /> : <Time value={value} />;
}

/** The panel of the schedules, the queues or the locks. */
export function NamedRows<Row extends { readonly name: string }>(props: {
  readonly title: string;
  readonly description: string;
  readonly resource: Resource<readonly Row[]>;
  readonly columns: readonly Column<Row>[];
  readonly empty: ComponentChildren;
}): JSX.Element {
  const { title, description, resource, ...table } = props;
  return (
    <Panel title={title} description={description}>
      <Loaded resource={resource}>
        {(rows) => <Table {...table} label={title} rows={rows} rowKey={({ name }) => name} />}
      </Loaded>
    </Panel>
  );
}

/** Selects a schedule or a queue, whose runs or jobs then appear below the table. */
export function NameLink(props: {
  readonly tab: string;
  readonly name: string;
  readonly selected: string | undefined;
}): JSX.Element {
  const { tab, name } = props;
  return (
    <a class="link job-name" href={href('jobs', tab, name)} aria-current={name === props.selected}>
      {name}
    </a>
  );
}

/** The column of the buttons, unless the user may not use any. */
export function actionsColumn<Row>(render: (row: Row) => ComponentChildren): Column<Row>[] {
  return can('jobs:write') ? [{ title: 'Actions', kind: 'actions', render }] : [];
}

/** The row that the route names, or else the first. */
export function selectedOf<Row extends { readonly name: string }>(
  rows: readonly Row[] | undefined,
  name: string | undefined,
): Row | undefined {
  return rows?.find((row) => row.name === name) ?? rows?.[0];
}
