/** The rows of a `list()` that returns all of them. */
import { matchingRows, numberIn, pageOfRows, type ListQuery } from '@microcluster/nest/lists';
import { cellText } from '../number-format.js';
import type { Cell, PageColumn } from './pages.types.js';
import type { RowSource, SourceContext } from './row-source.js';

export function arraySource(rows: readonly object[], context: SourceContext): RowSource {
  const columns = context.columnsOf(rows);
  const searched = columns.map((column) => ({
    name: column.name,
    value: (row: object) => comparable(context.cellOf(row, column), column),
    shown: (row: object) => cellText(context.cellOf(row, column) ?? '', column.type),
  }));
  const all = (query: ListQuery): object[] => matchingRows(rows, searched, query);
  return {
    columns: columns.map(({ sortable = true, filterable = true, ...column }) => ({
      ...column,
      sortable,
      filterable,
    })),
    page: async (query) => pageOfRows(all(query), query.offset),
    all,
    candidates: async () => rows,
  };
}

function comparable(cell: Cell, { type }: PageColumn): string | number | bigint | null {
  if (typeof cell === 'boolean') return String(cell);
  const isNumberColumn = type === 'number' || type === 'bytes';
  return typeof cell === 'string' && isNumberColumn ? (numberIn(cell) ?? cell) : cell;
}
