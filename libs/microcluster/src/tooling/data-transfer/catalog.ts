/** Describes the tables of a database in terms that PostgreSQL, MySQL and SQLite share. */

export type Row = readonly unknown[];

export interface CatalogColumn {
  readonly name: string;
  /** With its modifiers. An enum lists its members: `enum('a','b')`. */
  readonly type: string;
  readonly isNullable: boolean;
  readonly isComputed: boolean;
  readonly default: string | null;
  /** null unless the column holds text. */
  readonly collation: Collation | null;
}

export interface Collation {
  readonly name: string;
  readonly ignoresCase: boolean;
}

export interface CatalogKey {
  readonly kind: 'primary key' | 'unique key' | 'partial unique key' | 'foreign key';
  /** null stands for an expression. */
  readonly columns: readonly (string | null)[];
  readonly parent?: string | null;
  readonly onDelete?: string | null;
  readonly onUpdate?: string | null;
}

export interface CatalogTable {
  readonly name: string;
  readonly columns: readonly CatalogColumn[];
  readonly keys: readonly CatalogKey[];
}

export interface ServerColumn extends CatalogColumn {
  /** The quoted name of the object that has the column's counter: a sequence, or a MySQL table. */
  readonly counter: string | null;
}

export interface ServerTable extends CatalogTable {
  /** MySQL has none. */
  readonly schema: string | null;
  /** Whether its name refers to it without a schema. */
  readonly isVisible: boolean;
  readonly isView: boolean;
  /** The quoted name. */
  readonly path: string;
  readonly columns: readonly ServerColumn[];
  /** Checks and triggers. Only their names can be compared across databases. */
  readonly rules: readonly { readonly kind: string; readonly name: string }[];
}

/** One read-only snapshot of a database. */
export interface Snapshot {
  readonly catalog: readonly ServerTable[];
  /** Yields batches of rows. Binary values are Buffers, and all others are in the server's text form. */
  read(table: ServerTable, columns: readonly ServerColumn[]): AsyncIterable<Row[]>;
  /** The value before the one that the counter would assign next. */
  lastValue(counter: string): Promise<bigint>;
}

/** Merges the rows of a catalog query that has one row for each column of a key. */
export function groupKeys(rows: readonly KeyRow[]): CatalogKey[] {
  const keys = new Map<string, CatalogKey>();
  for (const row of rows) {
    const id = `${row.kind} ${row.id}`;
    keys.set(id, { ...row, columns: [...(keys.get(id)?.columns ?? []), row.name] });
  }
  return [...keys.values()];
}

export interface KeyRow extends Omit<CatalogKey, 'columns'> {
  readonly id: unknown;
  readonly name: string | null;
}
