/** Describes a table of a SQLite database. */
import { nameOf, parseCreateTable } from '@microcluster/dqlite/internal';
import { z } from 'zod';
import { isSameName } from '../migration-generator/schema-model.js';
import { executorOn, type AnyConnection } from '../../database/sql/any-connection.js';
import { groupKeys, type CatalogTable, type Collation } from './catalog.js';

const COLUMNS = `
  SELECT name, type, NOT ("notnull" OR pk) AS isNullable, hidden AS isComputed, dflt_value AS "default"
  FROM pragma_table_xinfo(?)`;

const DEFINITION = "SELECT sql FROM sqlite_master WHERE type = 'table' AND name = ? COLLATE NOCASE";

const KEYS = `
  SELECT 'foreign key' AS kind, id, "from" AS name, "table" AS parent, on_delete AS onDelete, on_update AS onUpdate
  FROM pragma_foreign_key_list(?)
  UNION ALL SELECT 'primary key', 0, name, NULL, NULL, NULL FROM pragma_table_info(?) WHERE pk
  UNION ALL SELECT iif(partial, 'partial unique key', 'unique key'), list.name, info.name, NULL, NULL, NULL
  FROM pragma_index_list(?) AS list, pragma_index_info(list.name) AS info WHERE "unique" AND origin <> 'pk'`;

const text = z.string().nullable();
const columnRow = z.object({
  name: z.string(),
  type: z.string(),
  isNullable: z.coerce.boolean(),
  isComputed: z.coerce.boolean(),
  default: text,
});
const keyRow = z.object({
  kind: z.enum(['primary key', 'unique key', 'partial unique key', 'foreign key']),
  id: z.unknown(),
  name: text,
  parent: text,
  onDelete: text,
  onUpdate: text,
});

export async function describeTable(file: AnyConnection, name: string): Promise<CatalogTable> {
  const { query } = executorOn(file, {});
  const [table] = z.array(z.object({ sql: z.string() })).parse(await query(DEFINITION, [name]));
  const columns = z.array(columnRow).parse(await query(COLUMNS, [name]));
  const { constraints } = parseCreateTable(table?.sql ?? '');
  const collationOf = (column: string): Collation => {
    const found = constraints.findLast(
      (it) => it.kind === 'collation' && isSameName(it.owner ?? '', column),
    );
    const collation = found?.kind === 'collation' ? nameOf(found.value[0]).toUpperCase() : 'BINARY';
    return { name: collation, ignoresCase: collation === 'NOCASE' };
  };
  return {
    name,
    columns: columns.map((it) => ({ ...it, collation: collationOf(it.name) })),
    keys: groupKeys(z.array(keyRow).parse(await query(KEYS, [name, name, name]))),
  };
}
