/** Compares the definitions of a table before and after an edit of `sqlite_schema`, which leaves its rows as they are. */
import { parseCreateTable, type ParsedTable } from './create-table.js';
import { foldName } from './sql-names.js';
import { nameOf } from './sql-tree.js';

/** Whether each stored value still belongs to its column. An edit may rename columns, and append others. */
export function keepsLayout(beforeSql: string, afterSql: string): boolean {
  const [before, after] = [parseCreateTable(beforeSql), parseCreateTable(afterSql)];
  const names = columnsOf(after);
  const isInPlace = (name: string, at: number): boolean =>
    at < names.length && [at, -1].includes(names.indexOf(name));
  return columnsOf(before).every(isInPlace) && keyOf(before) === keyOf(after);
}

function columnsOf({ columns }: ParsedTable): string[] {
  return columns.map(({ name }) => foldName(name));
}

/** The positions of the primary key's columns. */
function keyOf(table: ParsedTable): string {
  const parts = table.constraints.flatMap((it) => (it.kind === 'primary key' ? it.parts : []));
  return parts.map(([name]) => columnsOf(table).indexOf(foldName(nameOf(name)))).join();
}
