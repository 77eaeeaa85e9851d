/** The columns, keys, indexes and SQL of a table. */
import type { JSX } from 'preact';
import type {
  ForeignKey,
  TableColumn,
  TableIndex,
  TableSchema,
} from '../../../src/data/data.types.js';
import { path } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { Badges } from '../../components/badge.js';
import { Copyable } from '../../components/command.js';
import { Loaded } from '../../components/states.js';
import { Table, type Column } from '../../components/table.js';

const COLUMNS: readonly Column<TableColumn>[] = [
  { title: 'Column', render: ({ name }) => <code>{name}</code> },
  { title: 'Type', render: ({ type }) => type && <code>{type}</code> },
  { title: 'Default', render: (column) => column.default && <code>{column.default}</code> },
  {
    title: 'Properties',
    render: (column) =>
      badges({
        'Primary key': column.primary_key > 0,
        'Not null': column.not_null,
        Generated: column.generated,
      }),
  },
];

const INDEXES: readonly Column<TableIndex>[] = [
  { title: 'Index', render: ({ name }) => <code>{name}</code> },
  {
    title: 'Columns',
    render: ({ columns }) => (
      <code>{columns.map((name) => name ?? '(expression)').join(', ')}</code>
    ),
  },
  {
    title: 'Properties',
    render: ({ unique, partial }) => badges({ Unique: unique, Partial: partial }),
  },
];

const FOREIGN_KEYS: readonly Column<ForeignKey>[] = [
  { title: 'Foreign key', render: ({ columns }) => <code>{columns.join(', ')}</code> },
  {
    title: 'References',
    render: ({ table, references }) => (
      <code>{references.length > 0 ? `${table} (${references.join(', ')})` : table}</code>
    ),
  },
  { title: 'On update', render: (key) => key.on_update },
  { title: 'On delete', render: (key) => key.on_delete },
];

export function TableSchemaView({ table }: { readonly table: string }): JSX.Element {
  const schema = useResource<TableSchema>(path`core/features/console/tables/schema?table=${table}`);
  const shared = { rowKey: (_: unknown, at: number) => at, empty: null };
  return (
    <Loaded resource={schema}>
      {({ columns, indexes, foreign_keys, sql }) => (
        <div class="table-schema">
          <Table {...shared} label="Columns" columns={COLUMNS} rows={columns} />
          <Table {...shared} label="Indexes" columns={INDEXES} rows={indexes} />
          <Table {...shared} label="Foreign keys" columns={FOREIGN_KEYS} rows={foreign_keys} />
          <div class="padded">
            <Copyable label="SQL" text={sql.map((statement) => `${statement};`).join('\n')} />
          </div>
        </div>
      )}
    </Loaded>
  );
}

function badges(properties: Readonly<Record<string, boolean>>): JSX.Element | null {
  const names = Object.keys(properties).filter((name) => properties[name]);
  return names.length === 0 ? null : <Badges names={names} />;
}
