/** The member table as of migration 2, with separate internal and external schema versions (protocol.md, "Tables"). */
import type { SqlExecutor } from '../../settings/schema-update.js';

/** The columns of that table, for an INSERT. */
export const SPLIT_MEMBER_COLUMNS =
  'id, name, address, certificate, schema_internal, schema_external, heartbeat, role';

/**
 * Creates that table, and fills it from the original member table, which has one version for both kinds of migration.
 */
export async function createSplitMembers(executor: SqlExecutor, table: string): Promise<void> {
  await executor.execute(
    `CREATE TABLE ${table} (
  id              INTEGER  PRIMARY KEY AUTOINCREMENT NOT NULL,
  name            TEXT     NOT NULL,
  address         TEXT     NOT NULL,
  certificate     TEXT     NOT NULL,
  schema_internal INTEGER  NOT NULL,
  schema_external INTEGER  NOT NULL,
  heartbeat       DATETIME NOT NULL,
  role            TEXT     NOT NULL,
  UNIQUE (name),
  UNIQUE (certificate)
)`,
  );
  await executor.execute(
    `INSERT INTO ${table} (${SPLIT_MEMBER_COLUMNS})
       SELECT id, name, address, certificate, 1, schema - 1, heartbeat, role
         FROM internal_cluster_members ORDER BY id`,
  );
}
