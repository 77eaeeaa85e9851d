/** One page of a table's rows. */
import { useSignal } from '@preact/signals';
import { ChevronLeft, ChevronRight, RefreshCw } from 'lucide-preact';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { RowDetail, TablePage, TableRow } from '../../../src/data/data.types.js';
import { useResource } from '../../api/resource.js';
import { Button } from '../../components/button.js';
import { Command } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { Empty, Loaded } from '../../components/states.js';
import { Table, type Column } from '../../components/table.js';
import { formatNumber, microctl } from '../../format.js';
import { rowButtonColumn } from './row-button.js';
import { RowValues, valueColumn } from './value.js';

/** A view that has timed out would otherwise keep the database busy for as long as the page is open. */
const READ = { retries: false };

interface Position {
  readonly table: string;
  readonly offset: number;
  readonly sort?: string;
  readonly order?: 'asc' | 'desc';
}

type Row = TableRow & { readonly position: number };

function target(route: string, query: Position | { table: string; key: string }): string {
  const entries = Object.entries(query).map(([name, value]) => [name, String(value)]);
  return `core/features/console/tables/${route}?${new URLSearchParams(entries).toString()}`;
}

export function TableRows({ table }: { readonly table: string }): JSX.Element {
  const position = useSignal<Position>({ table, offset: 0 });
  const resource = useResource<TablePage>(target('rows', position.value), READ);
  // The previous page remains while the next one loads, so that its buttons keep the keyboard focus.
  const shown = useRef({ resource, position: position.value });
  if (resource.data !== undefined || resource.error !== undefined) {
    shown.current = { resource, position: position.value };
  }
  return (
    <div aria-busy={shown.current.resource !== resource}>
      <Loaded resource={shown.current.resource}>
        {(page) => (
          <Rows
            page={page}
            position={shown.current.position}
            onMove={(next) => (position.value = next)}
            onRefresh={() => resource.refresh()}
          />
        )}
      </Loaded>
    </div>
  );
}

interface RowsProps {
  readonly page: TablePage;
  readonly position: Position;
  readonly onMove: (position: Position) => void;
  readonly onRefresh: () => void;
}

function Rows(props: RowsProps): JSX.Element {
  const { page, position } = props;
  const { table } = position;
  const grid = useRef<HTMLDivElement>(null);
  useEffect(() => {
    grid.current?.querySelector('.table')?.scrollTo({ top: 0 });
  }, [position]);
  const rows = page.rows.map((row, at): Row => ({ ...row, position: page.offset + at }));
  const open = rowButtonColumn<Row>(({ key, position: offset }, title) => (
    <RowDialog
      title={`${title} of ${table}`}
      target={target('row', key === null ? { ...position, offset } : { table, key })}
    />
  ));
  const columns = page.columns.map(({ name, sortable }, at) => ({
    ...valueColumn(name, rows, ({ values }) => values[at]),
    ...(sortable && { sort: sortBy(name, props) }),
  }));
  return (
    <div class="data-grid" ref={grid}>
      <Table
        label={`Rows of ${table}`}
        scrolls
        columns={[open, ...columns]}
        rows={rows}
        rowKey={(_, at) => at}
        empty={<Empty title={page.count === 0 ? 'No rows' : 'No rows on this page'} />}
      />
      <Pager {...props} />
      <div class="panel-footer stack">
        {page.is_large && (
          <p class="muted">
            To keep the database responsive, a large table is sorted only by indexed columns, and
            paging ends after {formatNumber(page.count)} rows.
          </p>
        )}
        <Command text={microctl('sql', page.sql)} />
      </div>
    </div>
  );
}

function sortBy(name: string, { position, onMove }: RowsProps): NonNullable<Column<Row>['sort']> {
  const order = position.sort === name ? position.order : undefined;
  return {
    direction: order && (order === 'asc' ? 'ascending' : 'descending'),
    onClick: () =>
      onMove({ ...position, offset: 0, sort: name, order: order === 'asc' ? 'desc' : 'asc' }),
  };
}

function Pager({ page, position, onMove, onRefresh }: RowsProps): JSX.Element {
  const { offset, page_size: size, count } = page;
  const range = `${formatNumber(offset + 1)}–${formatNumber(offset + page.rows.length)}`;
  const total = `${page.is_large ? 'more than ' : ''}${formatNumber(count)}`;
  return (
    <div class="panel-footer">
      <span class="muted" role="status">
        {page.rows.length > 0 && `Rows ${range} of ${total}`}
      </span>
      <div class="actions">
        <Button small icon={RefreshCw} label="Reload the rows" onClick={onRefresh} />
        <Button
          small
          icon={ChevronLeft}
          label="Previous page"
          disabled={offset === 0}
          onClick={() => onMove({ ...position, offset: offset - size })}
        />
        <Button
          small
          icon={ChevronRight}
          label="Next page"
          disabled={offset + size >= count}
          onClick={() => onMove({ ...position, offset: offset + size })}
        />
      </div>
    </div>
  );
}

function RowDialog(props: { readonly title: string; readonly target: string }): JSX.Element {
  const row = useResource<RowDetail>(props.target, READ);
  return (
    <Dialog title={props.title} wide>
      <Loaded resource={row}>{(detail) => <RowValues {...detail} />}</Loaded>
    </Dialog>
  );
}
