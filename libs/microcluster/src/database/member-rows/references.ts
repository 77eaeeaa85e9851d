/** Reads the foreign keys of a database, and follows them to the columns that hold a member's key. */
import { z } from 'zod';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { foldName } from '../sql/sql-literals.js';
import { MEMBER_KEYS, MEMBERS, type MemberKeys } from './member-keys.js';

/** One column of a foreign key. The names are in lower case. */
const referenceSchema = z.object({
  table: z.string(),
  /** The same for all columns of one foreign key of the table. */
  id: z.number(),
  column: z.string(),
  parent: z.string(),
  /** Empty if the foreign key names no column, and the parent is missing or has no primary key. */
  parentColumn: z.string(),
  onDelete: z.string(),
});
export type Reference = z.output<typeof referenceSchema>;

const REFERENCES = `SELECT lower(t.name) AS "table", k.id, lower(k."from") AS "column", lower(k."table") AS parent,
    lower(coalesce(k."to", (SELECT name FROM pragma_table_info(k."table") WHERE pk = k.seq + 1), '')) AS parentColumn,
    k.on_delete AS onDelete
  FROM sqlite_master t, pragma_foreign_key_list(t.name) k WHERE t.type = 'table'
  ORDER BY k.on_delete <> 'CASCADE', 1, k.id, k.seq`;

/** Cascading keys come first, so that a row which they delete is not updated before that. */
export async function readReferences(sql: Pick<SqlExecutor, 'query'>): Promise<Reference[]> {
  return referenceSchema.array().parse(await sql.query(REFERENCES));
}

const columnSchema = z.object({
  name: z.string().transform(foldName),
  isKey: z.coerce.boolean(),
  isRequired: z.coerce.boolean(),
  isGenerated: z.coerce.boolean(),
  defaultSql: z.string(),
});
export type Column = z.output<typeof columnSchema>;

/** @returns no columns if the table does not exist */
export async function readColumns(
  sql: Pick<SqlExecutor, 'query'>,
  table: string,
): Promise<Column[]> {
  const query = `SELECT name, pk AS isKey, "notnull" AS isRequired, hidden AS isGenerated,
    coalesce(dflt_value, 'NULL') AS defaultSql FROM pragma_table_xinfo(?) ORDER BY pk, cid`;
  return columnSchema.array().parse(await sql.query(query, [table]));
}

export interface MemberColumn extends Reference {
  readonly key: keyof MemberKeys;
}

/** The columns that refer to a member directly, followed by those that refer to such a column. */
export function memberColumns(references: readonly Reference[]): MemberColumn[] {
  const found: MemberColumn[] = [];
  const addChildren = (table: string, column: string, key: keyof MemberKeys): void => {
    for (const child of references) {
      if (child.parent !== table || child.parentColumn !== column) continue;
      if (!found.some((it) => isSameColumn(it, child))) found.push({ ...child, key });
    }
  };
  for (const key of MEMBER_KEYS) addChildren(MEMBERS, key, key);
  for (const { table, column, key } of found) addChildren(table, column, key);
  return found;
}

export function isSameColumn(left: Reference, right: Reference): boolean {
  return left.table === right.table && left.column === right.column;
}
