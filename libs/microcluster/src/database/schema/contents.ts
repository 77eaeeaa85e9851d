/** A database taken apart into records that can be stored and put together again, on either engine. */
import { sqlTokens } from '@microcluster/dqlite/internal';
import type { StoredValue } from '../sql/table-rows.js';

/** An object of the schema. */
export interface SchemaObject {
  readonly kind: 'object';
  readonly type: 'table' | 'index' | 'trigger' | 'view';
  readonly name: string;
  /** The table that it belongs to; a table's own name. */
  readonly table: string;
  /** The statement that makes it. */
  readonly sql: string;
}

/** Rows of a table that came before. */
export interface TableValues {
  readonly kind: 'values';
  readonly table: string;
  /** Includes an alias of the rowid, unless a column holds the rowid. */
  readonly columns: readonly string[];
  readonly rows: readonly (readonly StoredValue[])[];
}

/** Rows as text, as dumps and the first backups have them; also those with more columns than can be read as values. */
export interface TableRows {
  readonly kind: 'rows';
  readonly table: string;
  readonly columns: readonly string[];
  /** Whether `columns` includes an alias of the rowid, so that an INSERT must name its columns. */
  readonly hasImplicitRowid?: boolean;
  /** Each as it stands in an INSERT, `(1,'a')`: nothing but literals, since they become part of a statement. */
  readonly rows: readonly string[];
}

/** Where the AUTOINCREMENT keys of a table are. */
export interface TableCounter {
  readonly kind: 'counter';
  readonly table: string;
  /** Digits: it may be beyond 2^53. */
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

/** SQLite's own table of the counters behind AUTOINCREMENT; it has no statement that makes it. */
export const SEQUENCES = 'sqlite_sequence';

/** Whether SQLite keeps a counter for this table in {@link SEQUENCES}. */
export function hasAutoincrement({ type, sql }: SchemaObject): boolean {
  if (type !== 'table') return false;
  return [...sqlTokens(sql)].some(({ kind, text }) => kind === 'word' && text === 'AUTOINCREMENT');
}
