/** Prevents any member, including a Go member, from migrating a schema that another member still uses. */
import { zeroTime } from '../../../protocol/time.js';
import type { SqlExecutor } from '../../../settings/schema-update.js';
import type { CallOptions, AnyConnection } from '../../sql/any-connection.js';
import { encodeTime } from '../../sql/sql-time.js';

const NAME = 'core_schema_guard';
/** The error of a blocked migration. It is stored in the trigger and matched by other members, so do not change it. */
const GUARD_MESSAGE =
  'a member has gone back to an older release, and works with the present schema';

/**
 * Installs a trigger that rejects a migration unless all members have announced it. A member needs this when it
 * withdraws its announcement, because another member may have seen the announcement and be about to migrate. The
 * trigger can stay, because it never blocks a migration that all members have announced.
 *
 * The `role` column would identify half-joined members more precisely, but later versions of Go Microcluster drop it.
 */
export async function guardSchema(executor: SqlExecutor): Promise<void> {
  await executor.execute(
    `CREATE TRIGGER IF NOT EXISTS ${NAME} BEFORE INSERT ON schemas
       WHEN EXISTS (SELECT 1 FROM core_cluster_members
         WHERE CASE new.type WHEN 0 THEN schema_internal ELSE schema_external END < new.version
           AND (id = 1 OR heartbeat <> '${encodeTime(zeroTime())}'))
       BEGIN SELECT RAISE(ABORT, '${GUARD_MESSAGE}'); END`,
  );
}

/** Runs `work` without the trigger, in the caller's transaction, for a migration that older members can work with. */
export async function withoutSchemaGuard(
  executor: SqlExecutor,
  work: () => Promise<void>,
): Promise<void> {
  const found = await executor.query(`SELECT 1 FROM sqlite_master WHERE name = '${NAME}'`);
  if (found.length === 0) return work();
  await executor.execute(`DROP TRIGGER ${NAME}`);
  await work();
  await guardSchema(executor);
}

/** Removes the trigger from a copy of the database, which no member uses. */
export async function removeSchemaGuard(
  connection: AnyConnection,
  options: CallOptions,
): Promise<void> {
  await connection.run(`DROP TRIGGER IF EXISTS ${NAME}`, [], options);
}

/** Whether a migration failed because a member has rolled back to its previous release. */
export function isRejectedByGuard(error: unknown): boolean {
  for (let current = error; current instanceof Error; current = current.cause) {
    if (current.message.includes(GUARD_MESSAGE)) return true;
  }
  return false;
}
