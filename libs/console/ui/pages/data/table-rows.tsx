/** The rows of a table. */
import { RefreshCw } from 'lucide-preact';
import type { JSX } from 'preact';
import type { RowDetail, TablePage, TableRow } from '../../../src/data/data.types.js';
import { useResource } from '../../api/resource.js';
import { Button } from '../../components/button.js';
import { Command } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { List, useList, type ListColumn } from '../../components/list/list.js';
import { Empty, Loaded } from '../../components/states.js';
import { microctl } from '../../format.js';
import { rowButtonColumn } from './row-button.js';
import { RowValues, valueColumn } from './value.js';

const PATH = 'core/features/console/tables';
/** A query that has timed out would otherwise keep the database busy for as long as the page is open. */
const READ = { retries: false };

export function TableRows({ table }: { readonly table: string }): JSX.Element {
  const list = useList<TablePage>(`${PATH}/rows`, { table }, READ);
  const page = list.resource.data;
  return (
    <div class="data-grid">
      <List<TableRow, TablePage>
        label={`Rows of ${table}`}
        list={list}
        scrolls
        columns={(loaded) => columnsOf(table, loaded, list.query)}
        fields={page?.columns.map((name) => ({ name, label: name })) ?? []}
        rowKey={(_, at) => at}
        empty={<Empty title="No rows" />}
        exportPath={`${PATH}/export`}
        fileName={table}
      >
        <Button
          small
          icon={RefreshCw}
          label="Reload the rows"
          onClick={() => list.resource.refresh()}
        />
      </List>
      {page !== undefined && (
        <div class="panel-footer stack">
          {page.hidden.length > 0 && (
            <p class="muted">The application hides these columns: {page.hidden.join(', ')}.</p>
          )}
          <Command text={microctl('sql', page.sql)} />
        </div>
      )}
    </div>
  );
}

function columnsOf(table: string, page: TablePage, query: URLSearchParams): ListColumn<TableRow>[] {
  const positionOf = (row: TableRow): number => page.offset + page.rows.indexOf(row);
  const open = rowButtonColumn<TableRow>(positionOf, (row, title) => {
    const which = new URLSearchParams(row.key === null ? query : { table, key: row.key });
    if (row.key === null) which.set('offset', String(positionOf(row)));
    return <RowDialog title={`${title} of ${table}`} target={`${PATH}/row?${which}`} />;
  });
  const values = page.columns.map((name, at) => ({
    ...valueColumn(name, page.rows, (row) => row.values[at]),
    sortBy: name,
  }));
  return [open, ...values];
}

function RowDialog(props: { readonly title: string; readonly target: string }): JSX.Element {
  const row = useResource<RowDetail>(props.target, READ);
  return (
    <Dialog title={props.title} wide>
      <Loaded resource={row}>{(detail) => <RowValues {...detail} />}</Loaded>
    </Dialog>
  );
}
