/** The responses of the Data page's routes. */
import type { ValuePreview } from '@microcluster/nest/client';
import type { ListPage } from '@microcluster/nest/lists';

export interface TableSummary {
  readonly name: string;
  readonly type: 'table' | 'view' | 'virtual';
}

/** Response of `GET console/database`. */
export interface DatabaseState {
  /** Whether the serving member can run a query. */
  readonly available: boolean;
}

/** Response of `GET console/tables/sizes`, in bytes. */
export interface TableSizes {
  /** The largest tables, each with its indexes, in descending order. */
  readonly tables: readonly (Pick<TableSummary, 'name'> & { readonly bytes: number })[];
  /** The smaller tables, and those that the caller may not see. */
  readonly other: number;
  /** The space of deleted rows, which new rows reuse. */
  readonly free: number;
}

export interface TableColumn {
  readonly name: string;
  /** The declared type; empty if there is none. */
  readonly type: string;
  readonly not_null: boolean;
  /** An SQL expression. */
  readonly default: string | null;
  /** The position in the primary key, counted from 1. It is 0 for other columns. */
  readonly primary_key: number;
  readonly generated: boolean;
}

export interface TableIndex {
  readonly name: string;
  readonly unique: boolean;
  readonly partial: boolean;
  /** `null` stands for an expression. */
  readonly columns: readonly (string | null)[];
}

export interface ForeignKey {
  readonly columns: readonly string[];
  readonly table: string;
  /** Empty if the key refers to the table's primary key. */
  readonly references: readonly string[];
  readonly on_update: string;
  readonly on_delete: string;
}

/** Response of `GET console/tables/schema`. */
export interface TableSchema extends TableSummary {
  readonly columns: readonly TableColumn[];
  readonly indexes: readonly TableIndex[];
  readonly foreign_keys: readonly ForeignKey[];
  /** The statements that create the table, its indexes and its triggers. */
  readonly sql: readonly string[];
}

export interface TableRow {
  /** Identifies the row for `GET console/tables/row`. It is `null` in a view, and if the primary key is too long. */
  readonly key: string | null;
  readonly values: readonly ValuePreview[];
}

/** Response of `GET console/tables/rows`. */
export interface TablePage extends ListPage<TableRow> {
  readonly columns: readonly string[];
  /** The columns that are left out because of `select: false`. */
  readonly hidden: readonly string[];
  /** A plain query for the same rows. */
  readonly sql: string;
}

/** Response of `GET console/tables/row`. */
export interface RowDetail {
  readonly columns: readonly string[];
  readonly values: readonly ValuePreview[];
}
