/** Replaces the application's tables with those in a backup, in one transaction. */
import type { SqlEngine } from '@microcluster/dqlite';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { clusterTablesIn } from '../../database/schema/cluster-tables.js';
import type { ContentsRecord, SchemaObject } from '../../database/schema/contents.js';
import { schemaObjects } from '../../database/schema/read-contents.js';
import { TABLE_REGISTRY } from '../../database/schema/table-registry.js';
import { areDifferentMigrations, firstUpdate } from '../../database/schema/migration-order.js';
import {
  dropContents,
  writeContents,
  type WrittenContents,
} from '../../database/schema/write-contents.js';
import {
  executorOn,
  type AnyConnection,
  type CallOptions,
} from '../../database/sql/any-connection.js';
import { inBulkTransaction } from '../../database/sql/bulk-transaction.js';
import { engineInTransaction } from '../../database/sql/engine-in-transaction.js';
import { foldName } from '../../database/sql/sql-literals.js';
import { DatabaseEpoch } from '../../database/tables/database-epoch.js';
import { FeaturesTable } from '../../database/tables/features-table.js';
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { FeatureVersions } from '../../settings/features.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { backupContents } from './backup-contents.js';
import type { BackupHeader } from './backup-format.js';
import { planFeatures } from './restore-features.js';
import { verifyBackup } from './verify-backup.js';

/** The result of a restore. */
export interface RestoreOutcome extends WrittenContents {
  readonly header: BackupHeader;
}

/**
 * Restores a backup. The tables of the framework, and of features with `restore: 'keep'`, are left unchanged. All other
 * tables are dropped, recreated from the backup, and migrated to this release's schema. The restore is atomic, so no
 * query ever sees the older schema.
 *
 * @param versions this release's schema versions, and those of its features
 * @param update applies the migrations that the backup lacks, on an engine that joins the restore's transaction
 * @throws MicroclusterError if the file is corrupt (400), is newer than this release (409), or would leave the database
 * inconsistent; any error from `update`. The database is unchanged in all these cases.
 */
export async function restoreBackup(
  sql: SqlEngine,
  file: string,
  source: string,
  versions: SchemaVersions & { readonly features?: FeatureVersions },
  update: (engine: SqlEngine) => Promise<unknown>,
  signal: AbortSignal,
): Promise<RestoreOutcome> {
  // Verify the whole file first, so that a corrupt file never holds the write lock.
  const header = await verifyBackup(file, source, signal);
  rejectNewerSchema(header, versions, source);
  return inBulkTransaction(sql, signal, async (connection, options) => {
    const executor = executorOn(connection, options);
    const present = await firstUpdate(executor);
    if (areDifferentMigrations(header.firstUpdate, present)) {
      const reason =
        `${source} is from another application: its first migration is ${header.firstUpdate}, but this cluster's ` +
        `is ${present}. Nothing was changed. Check that this is the right cluster`;
      throw new MicroclusterError('CONFLICT', { reason });
    }
    const kept = await replaceFeatures(executor, header, versions.features ?? new Map(), source);
    const isReplaced = (table: string): boolean => !isReserved(table) && !kept.has(foldName(table));
    const records = backupContents(file, source, sql.name, signal);
    const known = await schemaObjects(connection, options);
    await dropContents(connection, isReplaced, options);
    const checked = rejectClusterTableAccess(records, known, source);
    const written = await writeContents(connection, checked, isReplaced, options);
    await connection.run(
      `DELETE FROM schemas WHERE type = 1 AND version > ${header.schema.external}`,
      [],
      options,
    );
    await update(engineInTransaction(sql, connection));
    await new DatabaseEpoch(executor).advanceForRestore(header.epoch, currentDate());
    await requireIntegrity(connection, options);
    return { ...written, header };
  });
}

/** Records the backup's versions of the features that are replaced. @returns the folded names of the tables to keep */
async function replaceFeatures(
  executor: SqlExecutor,
  { features: inBackup = [] }: BackupHeader,
  local: FeatureVersions,
  source: string,
): Promise<ReadonlySet<string>> {
  const table = new FeaturesTable(executor);
  const facts = {
    local,
    inBackup,
    inCluster: await table.schemas(),
    releases: await table.releases(),
  };
  const { keptTables, dropped, restored } = planFeatures(facts, source);
  for (const { name } of dropped) await table.removeSchema(name);
  for (const feature of restored) await table.storeSchema(feature);
  return new Set(keptTables.map(foldName));
}

/**
 * Passes the records through, but rejects any object that uses the framework's tables, such as a trigger that inserts a
 * join token. An object is allowed if the cluster already has an identical one, because it then comes from the
 * application.
 *
 * @throws MicroclusterError `CONFLICT` at the first such object
 */
async function* rejectClusterTableAccess(
  records: AsyncIterable<ContentsRecord>,
  known: readonly SchemaObject[],
  source: string,
): AsyncGenerator<ContentsRecord, void, undefined> {
  for await (const record of records) {
    if (record.kind === 'object' && !isReserved(record.table)) {
      const { type, name, sql } = record;
      const clusterTables = clusterTablesIn(record);
      const isKnown = known.some(
        (candidate) => candidate.type === type && candidate.name === name && candidate.sql === sql,
      );
      if (clusterTables.length > 0 && !isKnown) {
        const reason =
          `${source} contains the ${type} "${name}", which uses the framework's table ` +
          `${clusterTables.join(' and ')} and does not exist in this cluster. Nothing was changed. Restore it ` +
          'with the release that created it';
        throw new MicroclusterError('CONFLICT', { reason });
      }
    }
    yield record;
  }
}

/** Whether the table belongs to the framework or to SQLite. */
function isReserved(table: string): boolean {
  return TABLE_REGISTRY.policyOf(table).restore === 'keep';
}

function rejectNewerSchema(
  { schema }: BackupHeader,
  versions: SchemaVersions,
  source: string,
): void {
  if (schema.external <= versions.external && schema.internal <= versions.internal) return;
  const describe = ({ internal, external }: SchemaVersions) => `${external} (internal ${internal})`;
  const reason = `${source} has schema version ${describe(schema)}, but this release knows only ${describe(versions)}; upgrade all members before restoring it`;
  throw new MicroclusterError('CONFLICT', { reason });
}

async function requireIntegrity(connection: AnyConnection, options: CallOptions): Promise<void> {
  const { rows } = await connection.run('PRAGMA integrity_check', [], options);
  const problems = rows.map((row) => String(row[0])).filter((text) => text !== 'ok');
  if (problems.length > 0) {
    const reason = `The restored database failed the integrity check (${problems.slice(0, 3).join('; ')}), so nothing was changed`;
    throw new MicroclusterError('FAILED', { reason });
  }
  // Orphans within the backup are kept. Only references to the framework's tables are checked, because those tables may
  // have changed since the backup.
  const { rows: orphans } = await connection.run('PRAGMA foreign_key_check', [], options);
  const lost = orphans.filter((row) => isReserved(String(row[2])));
  if (lost.length > 0) {
    const tables = [...new Set(lost.map((row) => `${String(row[0])} -> ${String(row[2])}`))];
    const reason =
      `The backup has rows that refer to members that are not in this cluster (${tables.join(', ')}), so nothing ` +
      'was changed';
    throw new MicroclusterError('CONFLICT', { reason });
  }
}
