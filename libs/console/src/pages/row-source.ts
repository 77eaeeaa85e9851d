/** What a page needs of the rows that `list()` has returned, whichever of the three forms they have. */
import type { ListPage, ListQuery } from '@microcluster/nest/lists';
import type { Column } from './cells.js';
import type { Cell, PageColumn, TableColumn } from './pages.types.js';

export interface RowSource {
  /** The columns of the table. */
  readonly columns: readonly TableColumn[];
  page(query: ListQuery): Promise<ListPage<object>>;
  /** All rows that match the query, in its order. */
  all(query: ListQuery): Iterable<object> | AsyncIterable<object>;
  /** Rows that include those with this key, unless they have left the result. */
  candidates(key: string): Promise<readonly object[]>;
  /** As many rows as can be found, if the candidates can lack one that exists. */
  scan?(): AsyncIterable<object>;
}

/** What all sources get from their page. */
export interface SourceContext {
  /** The name of the property that identifies a row. */
  readonly key: string;
  /** The declared columns, including those that only the details show. */
  readonly declared: readonly Column[] | undefined;
  /** The table's columns for these rows. */
  readonly columnsOf: (rows: readonly object[]) => readonly (Column & PageColumn)[];
  /** With the whole text. */
  readonly cellOf: (row: object, column: PageColumn) => Cell;
  readonly keyOf: (row: object) => string | null;
  /** The error for a mistake of the application. */
  readonly misuse: (problem: string) => Error;
}
