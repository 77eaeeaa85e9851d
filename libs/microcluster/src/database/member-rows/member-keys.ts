/** The values by which an application's rows can refer to a member. Only the name is the same in every cluster. */
import { itemsOf, parseSql, textOf } from '@microcluster/dqlite/internal';
import { z } from 'zod';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';
import type { TableRows } from '../copy/contents.js';

export const MEMBERS = 'core_cluster_members';

const keysSchema = z.object({
  id: z.coerce.number(),
  name: z.string(),
  address: z.string(),
  certificate: z.string(),
});
export type MemberKeys = z.output<typeof keysSchema>;
export const MEMBER_KEYS = keysSchema.keyof().options;

/** @returns no members if the database is not a cluster's */
export async function readMemberKeys(sql: Pick<SqlExecutor, 'query'>): Promise<MemberKeys[]> {
  for (const table of [MEMBERS, 'internal_cluster_members']) {
    if (!(await hasTable(sql, table))) continue;
    return parse(await sql.query(`SELECT * FROM ${table} ORDER BY 1`));
  }
  return [];
}

/** Reads the rows of the member table in a text backup. */
export function parseMemberKeys({ columns, rows }: TableRows): MemberKeys[] {
  return parse(
    rows.map((tuple) => {
      const literals = itemsOf(parseSql(tuple)[0]).map(textOf);
      const values = literals.map((it) => it.replace(/^'(.*)'$/s, '$1').replaceAll("''", "'"));
      return Object.fromEntries(columns.map((name, at) => [name, values[at]]));
    }),
  );
}

/** Skips a row that describes no member, because an imported file can have any table of that name. */
function parse(rows: readonly unknown[]): MemberKeys[] {
  return rows.flatMap((row) => keysSchema.safeParse(row).data ?? []);
}
