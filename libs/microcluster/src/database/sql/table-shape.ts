/** The columns of a table, and how SQL addresses its rowid. */
import { z } from 'zod';
import type { AnyConnection, CallOptions } from './any-connection.js';
import { foldName } from './sql-literals.js';

export interface TableColumn {
  readonly name: string;
  /** The declared type; empty if there is none. */
  readonly type: string;
  readonly isGenerated: boolean;
  /** Whether it is a generated column whose values are stored. */
  readonly isStored: boolean;
}

/** How SQL addresses the rowid of a table. */
export interface Rowid {
  /** The INTEGER PRIMARY KEY column, or else a built-in alias that no column hides. */
  readonly name: string;
  /** Whether no column holds it. */
  readonly isImplicit: boolean;
}

export interface TableShape {
  readonly columns: readonly TableColumn[];
  /** Undefined for a WITHOUT ROWID table, and if columns hide all three aliases. */
  readonly rowid: Rowid | undefined;
}

const ROWID_ALIASES = ['rowid', '_rowid_', 'oid'];
/** The value of `hidden` in `table_xinfo` for a stored generated column. */
const STORED = 3;
const columnRow = z.tuple([z.string(), z.string(), z.coerce.number(), z.coerce.number()]);

/** @param table an ordinary table, not a virtual one */
export async function tableShape(
  connection: AnyConnection,
  table: string,
  options: CallOptions,
): Promise<TableShape> {
  const { rows } = await connection.run(
    'SELECT name, type, hidden, pk FROM pragma_table_xinfo(?)',
    [table],
    options,
  );
  const described = rows.map((row) => columnRow.parse(row));
  const columns = described.map(([name, type, hidden]) => ({
    name,
    type,
    isGenerated: hidden !== 0,
    isStored: hidden === STORED,
  }));
  const index = await primaryKeyIndex(connection, table, options);
  if (index === 'table') return { columns, rowid: undefined };
  // A primary key without an index is the rowid. The declared type is not enough: INTEGER PRIMARY KEY DESC has an
  // index.
  const key = index === 'none' ? described.find(([, , , pk]) => pk > 0)?.[0] : undefined;
  if (key !== undefined) return { columns, rowid: { name: key, isImplicit: false } };
  const taken = new Set(columns.map(({ name }) => foldName(name)));
  const alias = ROWID_ALIASES.find((name) => !taken.has(name));
  return { columns, rowid: alias === undefined ? undefined : { name: alias, isImplicit: true } };
}

/** Whether a copy takes the values of stored generated columns from the original, or computes them again. */
export type GeneratedValues = 'copied' | 'computed';

/** The columns that a copy inserts, with the rowid unless a column holds it. */
export function copiedColumns({ columns, rowid }: TableShape, values: GeneratedValues): string[] {
  const names = columns
    .filter(({ isGenerated, isStored }) => !isGenerated || (isStored && values === 'copied'))
    .map(({ name }) => name);
  return rowid?.isImplicit === true ? [rowid.name, ...names] : names;
}

/** In a WITHOUT ROWID table the index is the table itself, so the schema does not list it. */
async function primaryKeyIndex(
  connection: AnyConnection,
  table: string,
  options: CallOptions,
): Promise<'none' | 'separate' | 'table'> {
  const { rows } = await connection.run(
    `SELECT master.name IS NULL FROM pragma_index_list(?) AS list
       LEFT JOIN sqlite_master AS master ON master.name = list.name WHERE list.origin = 'pk'`,
    [table],
    options,
  );
  if (rows.length === 0) return 'none';
  return Number(rows[0]?.[0]) === 1 ? 'table' : 'separate';
}
