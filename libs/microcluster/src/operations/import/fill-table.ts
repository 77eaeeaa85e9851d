/** Copies the rows of a table into an existing table, whose definition may differ. */
import { readAhead } from '../../database/copy/read-ahead.js';
import { readRows } from '../../database/copy/read-contents.js';
import { insertRows } from '../../database/copy/write-contents.js';
import type { AnyConnection, CallOptions } from '../../database/sql/any-connection.js';
import { foldName, quoteAlways, quoteName } from '../../database/sql/sql-literals.js';
import { tableShape, type TableColumn, type TableShape } from '../../database/sql/table-shape.js';
import { importConflict, listNames } from './import-plan.js';

/** The two databases of an import. */
export interface ImportConnections {
  readonly file: AnyConnection;
  /** Runs inside the import's transaction. */
  readonly cluster: AnyConnection;
  readonly limits: CallOptions;
}

interface ColumnPair {
  readonly source: TableColumn;
  readonly target: TableColumn;
}

/**
 * Replaces the rows of the cluster's `table` by those of the file. Columns are matched by name.
 *
 * @param onRows called with the number of rows in each batch
 * @throws MicroclusterError `CONFLICT` if a column or a value would be lost
 */
export async function fillTable(
  connections: ImportConnections,
  table: string,
  onRows: (count: number) => void,
): Promise<void> {
  const { file, cluster, limits } = connections;
  const source = await tableShape(file, table, limits);
  const target = await tableShape(cluster, table, limits);
  const pairs = matchColumns(table, source, target);
  for (const pair of pairs) await rejectLossyConversion(connections, table, pair);

  const read = pairs.map((pair) => pair.source.name);
  const columns = pairs.map((pair) => pair.target.name);
  if (source.rowid && target.rowid && !columns.includes(target.rowid.name)) {
    read.push(source.rowid.name);
    columns.push(target.rowid.name);
  }
  await cluster.run(`DELETE FROM ${quoteName(table)}`, [], limits);
  const records = readRows(file, { table, columns: read, rowid: source.rowid }, limits);
  for await (const record of readAhead(records)) {
    onRows(await insertRows(cluster, { ...record, columns }, limits));
  }
}

function matchColumns(table: string, from: TableShape, to: TableShape): ColumnPair[] {
  const pairs: ColumnPair[] = [];
  const lost: TableColumn[] = [];
  for (const source of from.columns) {
    const target = to.columns.find(({ name }) => foldName(name) === foldName(source.name));
    if (target !== undefined && !target.isGenerated) pairs.push({ source, target });
    else if (!source.isGenerated) lost.push(source);
  }
  if (lost.length === 0) return pairs;
  throw importConflict(
    `The cluster's table "${table}" cannot store these columns of the file: ${listNames(lost)}. Add them in a migration, or rename or drop them in a copy of the file.`,
  );
}

type Affinity = 'text' | 'numeric' | 'real' | 'none';

/** Applies SQLite's affinity rules in their documented order. INTEGER stores values the same way as NUMERIC. */
function affinityOf({ type }: TableColumn): Affinity {
  if (/INT/i.test(type)) return 'numeric';
  if (/CHAR|CLOB|TEXT/i.test(type)) return 'text';
  if (/BLOB|^$|^ANY$/i.test(type)) return 'none';
  return /REAL|FLOA|DOUB/i.test(type) ? 'real' : 'numeric';
}

/** A SQL condition that is true if a column with this affinity would convert `cell` irreversibly. */
function lossCondition(affinity: Exclude<Affinity, 'none'>, cell: string): string {
  if (affinity === 'text') {
    return `typeof(${cell}) = 'real' AND CAST(CAST(${cell} AS TEXT) AS REAL) <> ${cell}`;
  }
  // The comparison converts its left operand if and only if the column would.
  const number = `CAST(${cell} AS NUMERIC)`;
  const isNumber = `+${cell} = ${number}`;
  const losesSpelling = `typeof(${cell}) = 'text' AND CAST(${number} AS TEXT) <> ${cell}`;
  const losesDigits = affinity === 'real' ? `CAST(${cell} AS REAL) <> ${number}` : '0';
  return `${isNumber} AND (${losesSpelling} OR ${losesDigits})`;
}

/** For example, an INTEGER column stores the text `007` as 7. */
async function rejectLossyConversion(
  { file, limits }: ImportConnections,
  table: string,
  { source, target }: ColumnPair,
): Promise<void> {
  const affinity = affinityOf(target);
  if (affinity === 'none' || affinity === affinityOf(source)) return;
  const cell = quoteAlways(source.name);
  const { rows } = await file.run(
    `SELECT quote(${cell}) FROM ${quoteName(table)} WHERE ${lossCondition(affinity, cell)} LIMIT 1`,
    [],
    limits,
  );
  if (rows.length === 0) return;
  throw importConflict(
    `The column "${target.name}" of "${table}" has the type ${target.type} in the cluster, which would change the value ${String(rows[0]?.[0])}. Change the type in a migration, or convert the values in a copy of the file.`,
  );
}
