/** Stores this member's release and reads the other members' releases (protocol.md, "Schema versions"). */
import { z } from 'zod';
import { MicroclusterError } from '../../../errors/microcluster-error.js';
import type { SqlExecutor } from '../../../settings/schema-update.js';
import { hasTable } from '../../sql/has-table.js';
import { MembersTable } from '../../tables/members-table.js';
import type { SchemaVersions } from '../../tables/schema-versions.js';
import type { MemberRelease, Release } from './check-versions.js';

/** The release that this member runs. */
export interface LocalRelease extends Release {
  readonly name: string;
}

/**
 * Stores this member's release in its row, and reads all members' releases for `checkRelease`. If that check finds this
 * member behind, the caller must roll back, or other members would wait for the stored version.
 *
 * @throws MicroclusterError if this member has no row, because it was removed while it was offline
 */
export async function exchangeReleases(
  executor: SqlExecutor,
  local: LocalRelease,
): Promise<MemberRelease[]> {
  const members = new MembersTable(executor);
  await members.updateRelease(local.name, local.versions, local.extensions);
  return members.list();
}

/**
 * The versions in the row of the member called `name`, or `undefined` if there is no such row.
 *
 * @throws MicroclusterError if the member table still has the name that it had before the framework's migration 5
 */
export async function storedVersions(
  executor: SqlExecutor,
  name: string,
): Promise<SchemaVersions | undefined> {
  if (
    !(await hasTable(executor, 'core_cluster_members')) &&
    (await hasTable(executor, 'internal_cluster_members'))
  ) {
    const reason =
      'The database is from a version of Go Microcluster that is too old for a take-over. ' +
      "Upgrade the Go application on all members until the framework's schema version is 6";
    throw new MicroclusterError('FAILED', { reason });
  }
  const rows = await executor.query(
    'SELECT schema_internal AS internal, schema_external AS external FROM core_cluster_members WHERE name = ?',
    [name],
  );
  return rows.map((row) => versionsRow.parse(row))[0];
}

const versionsRow = z.object({ internal: z.coerce.number(), external: z.coerce.number() });
