/** Restores the record of applied migrations if it was deleted from the table `schemas`. */
import { z } from 'zod';
import type { SqlExecutor } from '../../../settings/schema-update.js';
import { hasTable } from '../../sql/has-table.js';
import { APPLICATION, CompatibilityTable } from '../../tables/compatibility-table.js';
import {
  createSchemas,
  readSchemaVersions,
  recordSchemaVersion,
  type SchemaKind,
  type SchemaVersions,
} from '../../tables/schema-versions.js';
import { withoutSchemaGuard } from './schema-guard.js';

const KINDS: readonly SchemaKind[] = ['internal', 'external'];

const lowest = z.object({
  internal: z.coerce.number(),
  external: z.coerce.number(),
  members: z.coerce.number(),
});

/**
 * Refills the table from the lowest versions in the member table, because a migration is applied once all members have
 * it, and from the recorded `expand` migrations. Otherwise every member would rerun the first migration at its next
 * start, and fail. Call this before this member writes its release to its row.
 *
 * @returns the versions that were restored, or `undefined` if none were lost
 */
export async function restoreSchemaVersions(
  executor: SqlExecutor,
  now: Date,
): Promise<SchemaVersions | undefined> {
  if ((await readSchemaVersions(executor)).internal > 0) return undefined;
  if (!(await hasTable(executor, 'core_cluster_members'))) return undefined;
  const rows = await executor.query(
    `SELECT min(schema_internal) AS internal, min(schema_external) AS external, count(*) AS members
       FROM core_cluster_members`,
  );
  const [ran] = rows.map((row) => lowest.parse(row));
  if (ran === undefined || ran.members === 0) return undefined;
  for (const { owner, version } of await new CompatibilityTable(executor).list()) {
    if (owner === APPLICATION) ran.external = Math.max(ran.external, version);
  }
  await createSchemas(executor);
  const known = await readSchemaVersions(executor);
  for (const kind of KINDS) {
    for (let version = known[kind] + 1; version <= ran[kind]; version += 1) {
      await withoutSchemaGuard(executor, () => recordSchemaVersion(executor, kind, version, now));
    }
  }
  return { internal: ran.internal, external: ran.external };
}
