/** What the tables of the Jobs page share. */
import { SearchX } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { can } from '../../api/session.js';
import { Badge, type Tone } from '../../components/badge.js';
import { Panel } from '../../components/panel.js';
import { Empty } from '../../components/states.js';
import type { Column } from '../../components/table.js';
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

/** The row that the route names. Without a name, it is the first. */
export function selectedOf<Row extends { readonly name: string }>(
  rows: readonly Row[] | undefined,
  name: string | undefined,
): Row | undefined {
  return rows?.find((row) => name === undefined || row.name === name);
}

/** Takes the place of the runs or the jobs if the route names no row of the loaded table. */
export function UnknownName(props: {
  readonly kind: string;
  readonly rows: readonly { readonly name: string }[] | undefined;
  readonly name: string | undefined;
}): JSX.Element | null {
  const { kind, rows, name } = props;
  if (rows === undefined || name === undefined || selectedOf(rows, name)) return null;
  return (
    <Panel title="Not found">
      <Empty icon={SearchX} title={`There is no ${kind} “${name}”`}>
        Select one in the table above.
      </Empty>
    </Panel>
  );
}
