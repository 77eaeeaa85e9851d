/** Puts the application's part of a backup in the place of the cluster's, in one transaction. */
import type { SqlEngine } from '@microcluster/dqlite';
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
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { backupContents } from './backup-contents.js';
import type { BackupHeader } from './backup-format.js';
import { verifyBackup } from './verify-backup.js';

/** What a restore has done. */
export interface RestoreOutcome extends WrittenContents {
  readonly header: BackupHeader;
}

/**
 * Restores the file. The cluster's own tables stay as they are; all others are dropped, made as they were, and brought
 * to the schema of this release. Either all of it happens or nothing, so that nobody meets an older schema.
 *
 * @param versions what this release knows
 * @param update applies the updates that the backup lacks; what it does on its engine belongs to the restore
 * @throws MicroclusterError when the file is damaged (400), newer than this release (409), or leaves the
 *   database inconsistent; what `update` throws. Nothing has changed then
 */
export async function restoreBackup(
  sql: SqlEngine,
  file: string,
  source: string,
  versions: SchemaVersions,
  update: (engine: SqlEngine) => Promise<unknown>,
  signal: AbortSignal,
): Promise<RestoreOutcome> {
  // All of it, before the first statement: a transaction must not wait for a file that turns out to be damaged.
  const header = await verifyBackup(file, source, signal);
  rejectNewerSchema(header, versions, source);
  return inBulkTransaction(sql, signal, async (connection, options) => {
    const present = await firstUpdate(executorOn(connection, options));
    if (areDifferentMigrations(header.firstUpdate, present)) {
      const reason = `${source} is of another application, whose first schema update is ${header.firstUpdate}, and here it is ${present}; nothing was changed. Look which cluster you meant`;
      throw new MicroclusterError('CONFLICT', { reason });
    }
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
    await requireIntegrity(connection, options);
    return { ...written, header };
  });
}

/**
 * The records, as long as nothing in them will work on the cluster's own tables later, as a trigger could that writes a
 * join token. What this cluster has already, word for word, comes from the application and not from the file.
 *
 * @throws MicroclusterError `CONFLICT` at the first object that would
 */
async function* rejectClusterTableAccess(
  records: AsyncIterable<ContentsRecord>,
  known: readonly SchemaObject[],
  source: string,
): AsyncGenerator<ContentsRecord, void, undefined> {
  for await (const record of records) {
    if (record.kind === 'object' && isReplaced(record.table)) {
      const { type, name, sql } = record;
      const clusterTables = clusterTablesIn(record);
      const isKnown = known.some(
        (one) => one.type === type && one.name === name && one.sql === sql,
      );
      if (clusterTables.length > 0 && !isKnown) {
        const reason = `${source} has the ${type} "${name}", which uses ${clusterTables.join(' and ')}, a part of the cluster itself, and which the application here does not have, so nothing was changed; restore it with the release that it was made by`;
        throw new MicroclusterError('CONFLICT', { reason });
      }
    }
    yield record;
  }
}

function isReplaced(table: string): boolean {
  return TABLE_REGISTRY.policyOf(table).restore === 'replace';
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
    const reason = `The restored database would not be intact (${problems.slice(0, 3).join('; ')}), so nothing was changed`;
    throw new MicroclusterError('FAILED', { reason });
  }
  // Rows that were orphans in the backup stay so; the cluster's own tables are other ones than then.
  const { rows: orphans } = await connection.run('PRAGMA foreign_key_check', [], options);
  const lost = orphans.filter((row) => !isReplaced(String(row[2])));
  if (lost.length > 0) {
    const tables = [...new Set(lost.map((row) => `${String(row[0])} -> ${String(row[2])}`))];
    const reason = `The backup has rows that belong to members which this cluster does not have (${tables.join(', ')}), so nothing was changed`;
    throw new MicroclusterError('CONFLICT', { reason });
  }
}
