/** Replaces the application's tables with those in a backup, in one transaction. */
import type { SqlEngine } from '@microcluster/dqlite';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { clusterTablesIn } from '../../database/tables/cluster-tables.js';
import type { ContentsRecord, SchemaObject } from '../../database/copy/contents.js';
import { findDamage } from '../../database/copy/find-damage.js';
import { matchMembers } from '../../database/member-rows/match-members.js';
import { raiseCounters } from '../../database/copy/raise-counters.js';
import { readCounters, schemaObjects } from '../../database/copy/read-contents.js';
import { withoutSchemaGuard } from '../../database/migrations/apply/schema-guard.js';
import type { OwnerVersions } from '../../database/migrations/apply/schema-state.js';
import { SchemaUpdateError } from '../../database/migrations/apply/schema-update-error.js';
import { RebuildTable } from '../../database/tables/rebuild-table.js';
import { TABLE_REGISTRY } from '../../database/tables/table-registry.js';
import {
  dropContents,
  writeContents,
  type WrittenContents,
} from '../../database/copy/write-contents.js';
import {
  executorOn,
  type AnyConnection,
  type CallOptions,
} from '../../database/sql/any-connection.js';
import { inBulkTransaction } from '../../database/sql/bulk-transaction.js';
import { engineInTransaction } from '../../database/sql/engine-in-transaction.js';
import { CompatibilityTable } from '../../database/tables/compatibility-table.js';
import { DatabaseEpoch } from '../../database/tables/database-epoch.js';
import { FeaturesTable } from '../../database/tables/features-table.js';
import { readSchemaVersions, recordSchemaVersion } from '../../database/tables/schema-versions.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Feature } from '../../settings/features.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { backupContents } from './backup-contents.js';
import type { BackupHeader } from './backup-format.js';
import { beforeRestore } from './restore-hooks.js';
import {
  copiedRows,
  inspectBackup,
  isReserved,
  missingTables,
  planRestore,
  type InspectedBackup,
  type ReleaseVersions,
} from './restore-plan.js';

/** It is created on demand before a migration runs, so the application's own backups can lack it. */
const TYPEORM_METADATA = 'typeorm_metadata';

export interface RestoreOptions {
  /** This member's features, for their option `beforeRestore`. */
  readonly features?: readonly Feature[];
  /** Called after the file has been verified, and before the transaction begins. */
  readonly onVerified?: (backup: InspectedBackup) => Promise<void>;
  /** Writes the record of the restore, in its transaction. */
  readonly record?: (executor: SqlExecutor) => Promise<void>;
  /** Called before the commit, when the file is no longer needed. */
  readonly onRead?: () => Promise<void>;
}

/** The result of a restore. */
export interface RestoreOutcome extends WrittenContents {
  readonly header: BackupHeader;
  /** The tables that the backup lacked. */
  readonly droppedTables: readonly string[];
  /** Describes the rows that were updated or deleted because their member is absent. */
  readonly orphanedRows: string[];
}

/**
 * Restores a backup. The tables of the framework, and of features with `restore: 'keep'`, are left unchanged. All other
 * tables are dropped, recreated from the backup, and migrated to the cluster's schema. The restore is atomic, so no
 * query ever sees the older schema.
 *
 * @param update applies the migrations that the backup lacks, on an engine that joins the restore's transaction
 * @throws MicroclusterError if the file is corrupt (400), does not fit this release (409), or would leave the database
 * inconsistent; any error from `update`. The database is unchanged in all these cases.
 */
export async function restoreBackup(
  sql: SqlEngine,
  file: string,
  source: string,
  versions: ReleaseVersions,
  update: (engine: SqlEngine, targets: OwnerVersions) => Promise<unknown>,
  signal: AbortSignal,
  { features: declared = [], onVerified, record, onRead }: RestoreOptions = {},
): Promise<RestoreOutcome> {
  // Verify the whole file first, so that a corrupt file never holds the write lock.
  const backup = await inspectBackup(file, source, sql.name, signal);
  const { header } = backup;
  await onVerified?.(backup);
  return inBulkTransaction(sql, signal, async (connection, options) => {
    const executor = executorOn(connection, options);
    const plan = await planRestore(connection, backup, versions, options);
    const finishRestore = await beforeRestore(declared, executor);
    const migrateFrom = async (version: number): Promise<void> => {
      await setApplicationVersion(executor, version);
      await update(engineInTransaction(sql, connection), plan.targets);
    };
    const compatibility = new CompatibilityTable(executor);
    for (const owner of plan.owners) await compatibility.replace(owner, backup.expansions);
    const features = new FeaturesTable(executor);
    for (const { name } of plan.features.dropped) await features.removeSchema(name);
    for (const feature of plan.features.restored) {
      // Keep the backup's records, with which the pending migrations are compared.
      const history = backup.histories.get(feature.name)?.filter((it) => it !== undefined) ?? [];
      await features.storeSchema({ ...feature, history });
    }
    const readReplacedCounters = async () =>
      (await readCounters(connection, options)).filter(({ table }) => plan.isReplaced(table));
    const counters = await readReplacedCounters();
    await dropContents(connection, plan.isReplaced, options);
    const records = backupContents(file, source, sql.name, signal);
    const checked = rejectClusterTableAccess(records, plan.current, source);
    const written = await writeContents(connection, checked, plan.isReplaced, options);
    // Match the members first, because a migration may join the restored rows with the cluster's members.
    const { orphanedRows } = await matchMembers(
      copiedRows(connection, backup, plan),
      executor,
      options,
    );
    // Raise the counters before the migrations, which may insert rows, and after them, because they may create, rename
    // or rebuild a table.
    counters.push(...(await readReplacedCounters()));
    await raiseCounters(connection, counters, options);
    await migrateFrom(header.schema.external);
    await raiseCounters(connection, counters, options);
    await requireMigratedTables(connection, plan.current, () => migrateFrom(0), source, options);
    await new DatabaseEpoch(executor).advanceForRestore(header.epoch, currentDate());
    await finishRestore();
    await requireIntegrity(connection, options);
    await new RebuildTable(executor).end();
    await record?.(executor);
    await onRead?.();
    return { ...written, header, droppedTables: plan.droppedTables, orphanedRows };
  });
}

async function setApplicationVersion(executor: SqlExecutor, version: number): Promise<void> {
  await executor.execute('DELETE FROM schemas WHERE type = 1 AND version > ?', [version]);
  const { external } = await readSchemaVersions(executor);
  for (let next = external + 1; next <= version; next += 1) {
    await withoutSchemaGuard(executor, () =>
      recordSchemaVersion(executor, 'external', next, currentDate()),
    );
  }
}

/**
 * Rejects a restore that has lost a table which the application's migrations create. This recognizes another
 * application where the names of the migrations cannot: in older backups, and with functions or copied timestamps.
 *
 * @param before the cluster's objects before the restore
 * @param migrateAll runs all of the application's migrations. Their changes are rolled back.
 */
async function requireMigratedTables(
  connection: AnyConnection,
  before: readonly SchemaObject[],
  migrateAll: () => Promise<void>,
  source: string,
  options: CallOptions,
): Promise<void> {
  const registry = TABLE_REGISTRY.with(
    await new FeaturesTable(executorOn(connection, options)).schemas(),
  );
  const restored = await schemaObjects(connection, options);
  const lost = missingTables(before, restored);
  if (lost.length === 0) return;
  await connection.run('SAVEPOINT restored', [], options);
  await dropContents(connection, (table) => registry.isApplicationTable(table), options);
  await migrateAll().catch((error: unknown) => {
    // A migration may depend on imported tables. What the earlier ones have created still counts.
    if (!(error instanceof SchemaUpdateError)) throw error;
  });
  const migrated = await schemaObjects(connection, options);
  await connection.run('ROLLBACK TO restored', [], options);
  const required = missingTables(migrated, restored).filter(
    (table) => lost.includes(table) && table !== TYPEORM_METADATA,
  );
  if (required.length === 0) return;
  const reason =
    `${source} seems to be from another application: it lacks tables that this application's migrations create ` +
    `(${required.join(', ')}). Nothing was changed. If you had dropped them before this backup, drop them here too, and restore again`;
  throw new MicroclusterError('CONFLICT', { reason });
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

async function requireIntegrity(connection: AnyConnection, options: CallOptions): Promise<void> {
  const damage = await findDamage(connection, options);
  if (damage !== undefined) {
    const reason = `The restored database failed the integrity check (${damage}), so nothing was changed`;
    throw new MicroclusterError('FAILED', { reason });
  }
}
