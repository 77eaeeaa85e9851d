/** A table whose rows the member searches, filters, sorts and pages. The URL has its state. */
import type { ListPage } from '@microcluster/nest/lists';
import { SearchX } from 'lucide-preact';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { request } from '../../api/client.js';
import { useLoader, type Resource, type ResourceOptions } from '../../api/resource.js';
import { parameters, setParameters } from '../../shell/parameters.js';
import { Empty, Loaded } from '../states.js';
import { Table, type Column } from '../table.js';
import { ExportButtons } from './export-buttons.js';
import { Filters, filtersIn, type FilterField } from './filters.js';
import { Pager } from './pager.js';
import { SearchBox } from './search-box.js';
import './list.css';

/** It outlasts the member's timeout, whose message is more specific. */
const TIMEOUT_MS = 15_000;

export interface ListColumn<Row> extends Column<Row> {
  /** The name by which the member sorts this column. */
  readonly sortBy?: string | undefined;
}

export interface ListState<Page> {
  /** The previous page remains while the next one loads, so that the rows and the keyboard focus stay. */
  readonly resource: Resource<Page>;
  /** The query that the resource has loaded. */
  readonly query: URLSearchParams;
  readonly isLoading: boolean;
}

/** @param fixed the parameters that say which list it is */
export function useList<Page extends ListPage<unknown>>(
  path: string,
  fixed: Readonly<Record<string, string>>,
  options: ResourceOptions,
): ListState<Page> {
  const query = new URLSearchParams(parameters.value);
  for (const [name, value] of Object.entries(fixed)) query.set(name, value);
  const target = `${path}?${query}`;
  const load = (signal: AbortSignal): Promise<Page> =>
    request('GET', target, { signal, timeoutMs: TIMEOUT_MS });
  const resource = useLoader(target, load, options);
  const shown = useRef({ resource, query });
  const page = resource.data;
  const lastOffset = page && Math.max(0, Math.ceil(page.total / page.limit) - 1) * page.limit;
  const isPastEnd =
    page !== undefined && lastOffset !== undefined && page.offset >= Math.max(1, page.total);
  useEffect(() => {
    if (isPastEnd) setParameters({ offset: lastOffset === 0 ? undefined : String(lastOffset) });
  }, [isPastEnd, resource]);
  if (!isPastEnd && (page !== undefined || resource.error !== undefined)) {
    shown.current = { resource, query };
  }
  return { ...shown.current, isLoading: shown.current.resource !== resource };
}

export interface ListProps<Row, Page> {
  /** The accessible name of the table. */
  readonly label: string;
  readonly list: ListState<Page>;
  readonly columns: (page: Page) => readonly ListColumn<Row>[];
  readonly fields: readonly FilterField[];
  readonly rowKey: (row: Row, index: number) => string | number;
  /** Shown if the list has no rows, and neither a search nor a filter. */
  readonly empty: ComponentChildren;
  readonly exportPath: string;
  /** The name of an exported file, without its extension. */
  readonly fileName: string;
  readonly scrolls?: boolean;
  /** Further controls beside the search. */
  readonly children?: ComponentChildren;
}

export function List<Row, Page extends ListPage<Row>>(props: ListProps<Row, Page>): JSX.Element {
  const { label, list } = props;
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => {
    element.current?.querySelector('.table')?.scrollTo({ top: 0 });
  }, [list.resource]);
  const noMatches = (
    <Empty icon={SearchX} title="No matches">
      Try a shorter search, or remove a filter.
    </Empty>
  );
  return (
    <div class="list" ref={element} aria-busy={list.isLoading}>
      <div class="list-tools">
        <SearchBox label={`Search ${label}`} />
        <Filters fields={props.fields} />
        {props.children}
        <ExportButtons path={props.exportPath} query={list.query} fileName={props.fileName} />
      </div>
      <Loaded resource={list.resource}>
        {(page) => (
          <>
            <Table
              label={label}
              scrolls={props.scrolls === true}
              columns={props.columns(page).map((column) => withSort(column, list.query))}
              rows={page.rows}
              rowKey={props.rowKey}
              empty={isNarrowed(list.query) ? noMatches : props.empty}
            />
            <Pager page={page} />
          </>
        )}
      </Loaded>
    </div>
  );
}

/** Whether the query has a search or a filter. */
export function isNarrowed(query: URLSearchParams): boolean {
  return query.has('search') || filtersIn(query).length > 0;
}

/** A click sorts in ascending order, then in descending order, and then in the list's own. */
function withSort<Row>(
  { sortBy, ...column }: ListColumn<Row>,
  query: URLSearchParams,
): Column<Row> {
  if (sortBy === undefined) return column;
  const sorted = query.get('order') === 'desc' ? 'descending' : 'ascending';
  const direction = query.get('sort') === sortBy ? sorted : undefined;
  const onClick = (): void =>
    setParameters({
      sort: direction === 'descending' ? undefined : sortBy,
      order: direction === 'ascending' ? 'desc' : undefined,
      offset: undefined,
    });
  return { ...column, sort: { direction, onClick } };
}
