/** Finds the stored generated columns of a file for which the cluster has computed other values. */
import { readRows } from '../../database/copy/read-contents.js';
import { valueLists } from '../../database/copy/write-contents.js';
import { foldName, quoteAlways, quoteName } from '../../database/sql/sql-literals.js';
import { tableShape, type TableShape } from '../../database/sql/table-shape.js';
import type { ImportConnections } from './fill-table.js';

/** @returns one note for each such column of `table`, which the cluster has already imported */
export async function describeRecomputedValues(
  { file, cluster, limits }: ImportConnections,
  table: string,
): Promise<string[]> {
  const source = await tableShape(file, table, limits);
  const stored = source.columns.filter(({ isStored }) => isStored).map(({ name }) => name);
  if (stored.length === 0) return [];
  const target = await tableShape(cluster, table, limits);
  const keys = rowKeys(source, target);
  const sameRow = keys.map(({ to }, at) => `t.${quoteAlways(to)} IS +f.column${at + 2}`);
  const notes: string[] = [];
  for (const name of stored.filter((it) => columnOf(target, it)?.isGenerated)) {
    const same = [...sameRow, `t.${quoteAlways(name)} IS +f.column1 COLLATE BINARY`].join(' AND ');
    const columns = [name, ...keys.map(({ from }) => from)];
    let changed = 0;
    for await (const record of readRows(file, { table, columns, rowid: source.rowid }, limits)) {
      for (const [values, parameters] of valueLists(cluster, record)) {
        const sql = `SELECT count(*) FROM (VALUES ${values}) f
          WHERE NOT EXISTS (SELECT 1 FROM ${quoteName(table)} t WHERE ${same})`;
        changed += Number((await cluster.run(sql, parameters, limits)).rows[0]?.[0]);
      }
    }
    if (changed === 0) continue;
    const rows = changed === 1 ? '1 row' : `${changed} rows`;
    notes.push(`Computed other values for the generated column "${table}"."${name}" in ${rows}`);
  }
  return notes;
}

/** The copied columns that identify a row: the one that has become the rowid, or else all of them. */
function rowKeys(source: TableShape, target: TableShape): { from: string; to: string }[] {
  if (source.rowid && target.rowid) {
    const to = target.rowid.name;
    return [{ from: (columnOf(source, to) ?? source.rowid).name, to }];
  }
  return source.columns
    .filter(({ isGenerated }) => !isGenerated)
    .map(({ name }) => ({ from: name, to: name }));
}

function columnOf({ columns }: TableShape, name: string) {
  return columns.find((it) => foldName(it.name) === foldName(name));
}
