/** The list of the application's tables, beside the selected one. */
import { useSignal } from '@preact/signals';
import { Eye, Table2 } from 'lucide-preact';
import type { JSX } from 'preact';
import type { TableSummary } from '../../../src/data/data.types.js';
import { useResource } from '../../api/resource.js';
import { Choice } from '../../components/field.js';
import { Panel } from '../../components/panel.js';
import { Empty, Loaded } from '../../components/states.js';
import { href, route } from '../../shell/router.js';
import { TableRows } from './table-rows.js';
import { TableSchemaView } from './table-schema.js';

const TYPE_NAMES = { table: 'Table', view: 'View', virtual: 'Virtual table' };
const VIEWS = { rows: 'Rows', schema: 'Schema' };

export function Tables(): JSX.Element {
  const tables = useResource<TableSummary[]>('core/features/console/tables');
  const view = useSignal<keyof typeof VIEWS>('rows');
  const all = tables.data ?? [];
  const name = route.value[2] ?? all[0]?.name;
  if (all.length === 0 || name === undefined) {
    return (
      <Panel title="Tables">
        <Loaded resource={tables}>
          {() => (
            <Empty icon={Table2} title="No tables">
              The tables that the application’s migrations create appear here.
            </Empty>
          )}
        </Loaded>
      </Panel>
    );
  }
  const type = all.find((table) => table.name === name)?.type;
  return (
    <div class="data-browser">
      <Panel title="Tables">
        <ul class="table-list">
          {all.map((table) => (
            <li key={table.name}>
              <TableLink table={table} isCurrent={table.name === name} />
            </li>
          ))}
        </ul>
      </Panel>
      <Panel
        key={name}
        title={name}
        description={type && TYPE_NAMES[type]}
        actions={<Choice label="Show" options={VIEWS} selected={view} />}
      >
        {view.value === 'rows' ? <TableRows table={name} /> : <TableSchemaView table={name} />}
      </Panel>
    </div>
  );
}

function TableLink(props: {
  readonly table: TableSummary;
  readonly isCurrent: boolean;
}): JSX.Element {
  const { name, type } = props.table;
  const Icon = type === 'view' ? Eye : Table2;
  return (
    <a href={href('data', 'tables', name)} aria-current={props.isCurrent}>
      <Icon size={15} aria-hidden />
      <span>{name}</span>
    </a>
  );
}
