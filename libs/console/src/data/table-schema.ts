/** Reads the definition of a table or view. */
import type { ApplicationTable } from '@microcluster/nest';
import type { Catalog } from './catalog.js';
import type { ForeignKey, TableColumn, TableIndex, TableSchema } from './data.types.js';

/** The value of `hidden` in `table_xinfo` for a virtual table's hidden column. Larger values are generated columns. */
const HIDDEN = 1;

export async function readSchema(catalog: Catalog, table: ApplicationTable): Promise<TableSchema> {
  const { name, type } = table;
  const attached = await catalog.inspect<{ sql: string }>(
    `SELECT sql FROM sqlite_master
       WHERE tbl_name = ? COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL ORDER BY type, name`,
    [name],
  );
  return {
    name,
    type,
    columns: await readColumns(catalog, name),
    indexes: await readIndexes(catalog, name),
    foreign_keys: await readForeignKeys(catalog, name),
    sql: [table.sql, ...attached.map(({ sql }) => sql)],
  };
}

export async function readColumns(catalog: Catalog, table: string): Promise<TableColumn[]> {
  const rows = await catalog.inspect<{
    name: string;
    type: string;
    notnull: number;
    dflt_value: string | null;
    pk: number;
    hidden: number;
  }>('SELECT name, type, "notnull", dflt_value, pk, hidden FROM pragma_table_xinfo(?)', [table]);
  return rows
    .filter(({ hidden }) => hidden !== HIDDEN)
    .map(({ name, type, notnull, dflt_value, pk, hidden }) => ({
      name,
      type,
      not_null: notnull !== 0,
      default: dflt_value,
      primary_key: pk,
      generated: hidden > HIDDEN,
    }));
}

export async function readIndexes(catalog: Catalog, table: string): Promise<TableIndex[]> {
  const rows = await catalog.inspect<{
    name: string;
    unique: number;
    partial: number;
    columns: string;
  }>(
    `SELECT name, "unique", partial,
         (SELECT json_group_array(name) FROM pragma_index_info(list.name)) AS columns
       FROM pragma_index_list(?) AS list ORDER BY name`,
    [table],
  );
  return rows.map(({ name, unique, partial, columns }) => ({
    name,
    unique: unique !== 0,
    partial: partial !== 0,
    columns: JSON.parse(columns) as TableIndex['columns'],
  }));
}

async function readForeignKeys(catalog: Catalog, table: string): Promise<ForeignKey[]> {
  const rows = await catalog.inspect<{
    id: number;
    seq: number;
    table: string;
    from: string;
    to: string | null;
    on_update: string;
    on_delete: string;
  }>(
    `SELECT id, seq, "table", "from", "to", on_update, on_delete
       FROM pragma_foreign_key_list(?) ORDER BY id DESC, seq`,
    [table],
  );
  return rows
    .filter(({ seq }) => seq === 0)
    .map(({ id, table: parent, on_update, on_delete }) => {
      const parts = rows.filter((row) => row.id === id);
      return {
        columns: parts.map(({ from }) => from),
        table: parent,
        references: parts.flatMap(({ to }) => to ?? []),
        on_update,
        on_delete,
      };
    });
}
