/**
 * Stores this member's release and reads the other members' releases, on any schema version (protocol.md, "Schema
 * versions").
 */
import { z } from 'zod';
import { decodeExtensionsCell } from '../../../protocol/extensions-cell.js';
import { zeroTime } from '../../../protocol/time.js';
import type { SqlExecutor } from '../../../settings/schema-update.js';
import { localRowMissing } from '../../sql/database-errors.js';
import { decodeTime } from '../../sql/sql-time.js';
import { MembersTable } from '../../tables/members-table.js';
import type { SchemaVersions } from '../../tables/schema-versions.js';
import { createSplitMembers, SPLIT_MEMBER_COLUMNS } from '../../tables/split-members.js';
import type { MemberRelease, Release } from './check-versions.js';

/** The release that this member runs. */
export interface LocalRelease extends Release {
  readonly name: string;
}

/**
 * Stores this member's release in its row, and reads all members' releases for `checkRelease`. If that check finds this
 * member behind, the caller must roll back, or other members would wait for the stored version.
 *
 * Older schemas differ. Before migration 5, the table has another name. Before migration 3, it has no extensions.
 * Before migration 2, it cannot hold split versions, so a side table holds them until migration 2 merges it.
 *
 * @throws MicroclusterError if this member has no row, because it was removed while it was offline
 */
export async function exchangeReleases(
  executor: SqlExecutor,
  local: LocalRelease,
): Promise<MemberRelease[]> {
  if ((await columnsOf(executor, 'core_cluster_members')).size > 0) {
    const members = new MembersTable(executor);
    await members.updateRelease(local.name, local.versions, local.extensions);
    return members.list();
  }
  const columns = await columnsOf(executor, 'internal_cluster_members');
  if (columns.has('schema_internal'))
    return exchange(executor, local, 'internal_cluster_members', columns);
  await createSideTable(executor);
  return exchange(executor, local, SIDE_TABLE, columns);
}

/**
 * The versions in the row of the member called `name`.
 *
 * @returns `undefined` if there is no such row, or if the schema is too old to separate the two versions
 */
export async function storedVersions(
  executor: SqlExecutor,
  name: string,
): Promise<SchemaVersions | undefined> {
  for (const table of ['core_cluster_members', 'internal_cluster_members', SIDE_TABLE]) {
    if (!(await columnsOf(executor, table)).has('schema_internal')) continue;
    const rows = await executor.query(
      `SELECT schema_internal, schema_external FROM ${table} WHERE name = ?`,
      [name],
    );
    return rows.map((row) => versionsRow.parse(row))[0];
  }
  return undefined;
}

const SIDE_TABLE = 'internal_cluster_members_new';

const versionsRow = z
  .object({ schema_internal: z.coerce.number(), schema_external: z.coerce.number() })
  .transform((row): SchemaVersions => ({
    internal: row.schema_internal,
    external: row.schema_external,
  }));

const releaseRow = z
  .object({
    id: z.coerce.number(),
    name: z.string(),
    role: z.string(),
    heartbeat: z.unknown(),
    schema_internal: z.coerce.number(),
    schema_external: z.coerce.number(),
    api_extensions: z.unknown().optional(),
  })
  .transform((row): MemberRelease => ({
    id: row.id,
    name: row.name,
    role: row.role,
    heartbeat: decodeTime(row.heartbeat) ?? zeroTime(),
    schemaInternal: row.schema_internal,
    schemaExternal: row.schema_external,
    extensions:
      row.api_extensions === undefined ? undefined : decodeExtensionsCell(row.api_extensions),
  }));

/** Only reads the extensions. Migration 4 gives all members the same list, so that the cluster waits only once. */
async function exchange(
  executor: SqlExecutor,
  local: LocalRelease,
  table: string,
  columns: ReadonlySet<unknown>,
): Promise<MemberRelease[]> {
  const { affected } = await executor.execute(
    `UPDATE ${table} SET schema_internal = ?, schema_external = ? WHERE name = ?`,
    [local.versions.internal, local.versions.external, local.name],
  );
  if (affected !== 1) throw localRowMissing(local.name);
  const extensions = columns.has('api_extensions') ? ', api_extensions' : '';
  const rows = await executor.query(
    `SELECT id, name, role, heartbeat, schema_internal, schema_external${extensions} FROM ${table} ORDER BY name`,
  );
  return rows.map((row) => releaseRow.parse(row));
}

/**
 * Members on the old release keep writing to the old table. Two triggers copy their joins and removals to the side
 * table.
 */
async function createSideTable(executor: SqlExecutor): Promise<void> {
  if ((await columnsOf(executor, SIDE_TABLE)).size > 0) return;
  await createSplitMembers(executor, SIDE_TABLE);
  await executor.execute(
    `CREATE TRIGGER internal_cluster_member_added AFTER INSERT ON internal_cluster_members BEGIN
       INSERT INTO ${SIDE_TABLE} (${SPLIT_MEMBER_COLUMNS}) VALUES (new.id, new.name, new.address, new.certificate, 1,
         new.schema - 1, new.heartbeat, new.role); END`,
  );
  await executor.execute(
    `CREATE TRIGGER internal_cluster_member_removed AFTER DELETE ON internal_cluster_members BEGIN
       DELETE FROM ${SIDE_TABLE} WHERE name = old.name; END`,
  );
}

async function columnsOf(executor: SqlExecutor, table: string): Promise<Set<unknown>> {
  const rows = await executor.query('SELECT name FROM pragma_table_info(?)', [table]);
  return new Set(rows.map((row) => row['name']));
}
