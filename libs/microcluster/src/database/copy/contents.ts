/** The records that describe a database. They can be stored, and written to a new database on either engine. */
import { sqlTokens } from '@microcluster/dqlite/internal';
import type { StoredValue } from '../sql/table-rows.js';

/** A table, index, trigger or view. */
export interface SchemaObject {
  readonly kind: 'object';
  readonly type: 'table' | 'index' | 'trigger' | 'view';
  readonly name: string;
  /** The table that the object belongs to. For a table, its own name. */
  readonly table: string;
  /** The CREATE statement. */
  readonly sql: string;
}

/** Rows of a table whose definition came in an earlier record. */
export interface TableValues {
  readonly kind: 'values';
  readonly table: string;
  /** Includes an alias of the rowid, unless a column holds the rowid. */
  readonly columns: readonly string[];
  readonly rows: readonly (readonly StoredValue[])[];
}

/** Rows as SQL text. Used by dumps, by text backups, and for tables with too many columns to read as values. */
export interface TableRows {
  readonly kind: 'rows';
  readonly table: string;
  readonly columns: readonly string[];
  /** Whether `columns` includes an alias of the rowid, so that an INSERT must name its columns. */
  readonly hasImplicitRowid?: boolean;
  /**
   * Each row as the tuple of an INSERT, such as `(1,'a')`. It must contain only literals, because it becomes part of a
   * statement.
   */
  readonly rows: readonly string[];
}

/** The AUTOINCREMENT counter of a table. */
export interface TableCounter {
  readonly kind: 'counter';
  readonly table: string;
  /** In decimal digits, because the value can exceed 2^53. */
  readonly value: string;
}

/** The fields of the database header that applications set, by the name of their pragma. */
export const HEADER_FIELDS = ['user_version', 'application_id'] as const;

export interface HeaderField {
  readonly kind: 'header';
  readonly name: (typeof HEADER_FIELDS)[number];
  readonly value: number;
}

export type ContentsRecord = SchemaObject | TableValues | TableRows | TableCounter | HeaderField;

/** SQLite's internal table of AUTOINCREMENT counters. No statement creates it explicitly. */
export const SEQUENCES = 'sqlite_sequence';

/** Whether SQLite keeps a counter for this table in {@link SEQUENCES}. */
export function hasAutoincrement({ type, sql }: SchemaObject): boolean {
  if (type !== 'table') return false;
  return [...sqlTokens(sql)].some(({ kind, text }) => kind === 'word' && text === 'AUTOINCREMENT');
}
