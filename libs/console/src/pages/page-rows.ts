/** Calls a page's `list()`, and reads its rows for the table, the export and the row actions. */
import {
  LIST_PAGE_SIZE,
  listColumn,
  type ExportValue,
  type ListExport,
  type ListPage,
  type ListQuery,
} from '@microcluster/nest/lists';
import { InternalServerErrorException, NotFoundException } from '@nestjs/common';
import type { HiddenProperties } from '../hidden-columns.js';
import { arraySource } from './array-source.js';
import {
  cellOf,
  columnsOf,
  describeColumn,
  exportValueOf,
  isRow,
  valueOf,
  type IsHidden,
} from './cells.js';
import type { PageDeclaration } from './declaration.js';
import type {
  ConsoleContext,
  ConsolePageProvider,
  ConsoleQuery,
  ConsoleRepositoryRows,
  ConsoleRows,
} from './decorators.js';
import { pagedSource } from './paged-source.js';
import type { Cell, PageColumn, TableColumn } from './pages.types.js';
import { RepositorySource } from './repository-source.js';
import type { RowSource, SourceContext } from './row-source.js';

/** Loading and searching a longer array for each refresh would hold up the event loop. */
const MAX_ROWS = 10_000;
const MAX_CELL_LENGTH = 300;
export const MAX_KEY_LENGTH = 500;
const ALL: ListQuery = { search: '', filters: [], sort: undefined, offset: 0 };

export class PageRows {
  private readonly context: SourceContext;

  constructor(
    private readonly declaration: PageDeclaration,
    private readonly provider: ConsolePageProvider,
    private readonly hidden: HiddenProperties,
  ) {
    const { key, columns: declared } = declaration;
    this.context = {
      key,
      declared,
      columnsOf: (rows) =>
        (declared ?? columnsOf(rows, hidden))
          .filter(({ detailsOnly }) => detailsOnly !== true)
          .map((column) => ({ ...column, ...describeColumn(column, rows) })),
      cellOf: (row, column) => this.cellOf(row, column, Infinity),
      keyOf: (row) => this.keyOf(row),
      misuse: (problem) => this.misuse(problem),
    };
  }

  async page(
    query: ListQuery,
    context: ConsoleContext,
  ): Promise<ListPage<object> & { readonly columns: readonly TableColumn[] }> {
    const source = await this.open(query, context);
    return { ...(await source.page(applicable(query, source))), columns: source.columns };
  }

  /** The table's columns, with whole values. */
  async export(query: ListQuery, context: ConsoleContext): Promise<ListExport> {
    const source = await this.open({ ...query, offset: 0 }, context);
    const { columns } = source;
    const exported = (row: object, { name, type }: PageColumn): ExportValue =>
      exportValueOf(valueOf(row, name), type, this.hiddenWithin(row, name));
    const rows = source.all(applicable(query, source));
    async function* values() {
      for await (const row of rows) {
        yield columns.map((column) => exported(row, column));
      }
    }
    return { columns: columns.map(({ name }) => name), rows: values() };
  }

  /**
   * Looks where the user has seen the row, and then in the whole list.
   *
   * @throws NotFoundException
   */
  async find(key: string, view: ListQuery, context: ConsoleContext): Promise<object> {
    const hasKey = (row: object): boolean => this.keyOf(row) === key;
    for (const query of [view, ALL]) {
      const source = await this.open(query, context, key);
      const [row, other] = (await source.candidates(key)).filter(hasKey);
      if (other !== undefined) {
        throw this.misuse(`several rows have the key "${key}"; set "key" to a unique property`);
      }
      if (row !== undefined) return row;
      if (query === view) continue;
      for await (const candidate of source.scan?.() ?? []) if (hasKey(candidate)) return candidate;
    }
    throw new NotFoundException(`"${key}" no longer exists`);
  }

  cellOf(row: object, { name, type }: PageColumn, maxLength: number = MAX_CELL_LENGTH): Cell {
    return cellOf(valueOf(row, name), type, maxLength, this.hiddenWithin(row, name));
  }

  keyOf(row: object): string | null {
    const { key, actions, columns } = this.declaration;
    const value = valueOf(row, key);
    const isKey = ['string', 'number', 'bigint'].includes(typeof value);
    if (isKey && String(value).length <= MAX_KEY_LENGTH) return String(value);
    const needsKey =
      this.provider.details !== undefined ||
      actions.some(({ on }) => on === 'row') ||
      columns?.some(({ detailsOnly }) => detailsOnly === true) === true;
    if (!needsKey) return null;
    throw this.misuse(
      `each row needs the property "${key}", as a number or as text of at most ${MAX_KEY_LENGTH} characters; or set "key" to another property`,
    );
  }

  /** A mistake that shows only in the data. */
  misuse(problem: string): InternalServerErrorException {
    return new InternalServerErrorException(`${this.declaration.className}: ${problem}`);
  }

  private hiddenWithin(row: object, property: string): IsHidden {
    return (holder, name) => this.hidden.hasProperty(holder, name, { row, property });
  }

  private async open(query: ListQuery, context: ConsoleContext, key?: string): Promise<RowSource> {
    // The provider may put a column's name into SQL, so it gets only those that it has declared for that.
    const allows = (use: 'sortable' | 'filterable', name: string | undefined): boolean =>
      this.declaration.columns?.find((column) => column.name === name)?.[use] === true;
    const call: ConsoleQuery = {
      ...context,
      ...query,
      sort: allows('sortable', query.sort?.column) ? query.sort : undefined,
      filters: query.filters.filter(({ column }) => allows('filterable', column)),
      limit: LIST_PAGE_SIZE,
      key,
    };
    const result: unknown = await this.provider.list(call);
    if (isRepositoryRows(result)) return new RepositorySource(result, this.context);
    const listed = this.checked(result);
    if (Array.isArray(result)) return arraySource(listed.rows, this.context);
    const listAgain = async (offset: number, limit: number): Promise<ConsoleRows<object>> => {
      context.signal.throwIfAborted();
      return this.checked(await this.provider.list({ ...call, offset, limit }));
    };
    return pagedSource(listed, listAgain, this.context);
  }

  private checked(result: unknown): ConsoleRows<object> {
    const { rows, total } = Array.isArray(result)
      ? { rows: result, total: result.length }
      : Object(result);
    if (Array.isArray(rows) && rows.length > MAX_ROWS) {
      throw this.misuse(
        `list() returned more than ${MAX_ROWS} rows; return { repository }, or one page as { rows, total }`,
      );
    }
    if (!Array.isArray(rows) || !rows.every(isRow) || !Number.isSafeInteger(total) || total < 0) {
      throw this.misuse(
        'list() must return an array of objects, { repository } or { rows, total }',
      );
    }
    return { rows, total };
  }
}

/**
 * An empty list can lack its columns, and needs no order or filter.
 *
 * @throws MicroclusterError 400 if the query sorts or filters by a column that does not allow it
 */
function applicable(query: ListQuery, { columns }: RowSource): ListQuery {
  if (columns.length === 0) return { ...query, sort: undefined, filters: [] };
  const filterable = columns.filter((column) => column.filterable);
  const sortable = columns.filter((column) => column.sortable);
  for (const { column } of query.filters) listColumn(filterable, column);
  if (query.sort !== undefined) listColumn(sortable, query.sort.column);
  return query;
}

function isRepositoryRows(result: unknown): result is ConsoleRepositoryRows {
  return typeof Object(result).repository?.createQueryBuilder === 'function';
}
