/** Reads the records of a backup in any format version. */
import { createReadStream } from 'node:fs';
import { isDqliteError, type SqlEngine } from '@microcluster/dqlite';
import type { ContentsRecord, SchemaObject } from '../../database/copy/contents.js';
import {
  migrationHistories,
  type MigrationHistory,
} from '../../database/migrations/apply/migration-order.js';
import {
  MEMBERS,
  parseMemberKeys,
  readMemberKeys,
  type MemberKeys,
} from '../../database/member-rows/member-keys.js';
import { readContents, schemaObjects } from '../../database/copy/read-contents.js';
import { executorOn } from '../../database/sql/any-connection.js';
import { BULK_STATEMENT_TIMEOUT_MS } from '../../database/sql/bulk-transaction.js';
import { CompatibilityTable, type Expansion } from '../../database/tables/compatibility-table.js';
import { invalidBackupError } from './backup-format.js';
import { openFileDatabase, type FileDatabase } from './file-database.js';
import { isSqliteBackup, readSqliteHeader } from './sqlite-backup.js';
import { readTextBackup } from './legacy/text-backup.js';

/**
 * Yields the records of a backup that has already been verified.
 *
 * @param engine the engine that will receive the records
 * @throws MicroclusterError `BAD_REQUEST` if SQLite cannot read the file; the abort reason of `signal`
 */
export async function* backupContents(
  file: string,
  source: string,
  engine: SqlEngine['name'],
  signal: AbortSignal,
): AsyncGenerator<ContentsRecord, void, undefined> {
  if (!(await isSqliteBackup(file))) {
    yield* (await readTextBackup(createReadStream(file), source)).records;
    return;
  }
  const { exact = false } = await readSqliteHeader(file);
  let database: FileDatabase | undefined;
  try {
    database = await openFileDatabase(engine, file, 'read');
    const options = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
    for await (const record of readContents(database.connection, options)) {
      // Omit an older backup's header, whose fields are zero regardless of their values in the database.
      if (exact || record.kind !== 'header') yield record;
    }
  } catch (cause) {
    throw isDqliteError(cause, 'SQL') ? invalidBackupError(source, cause) : cause;
  } finally {
    await database?.close();
  }
}

export interface BackupSchema {
  readonly objects: readonly SchemaObject[];
  /** By owner. Empty in the backups of earlier releases. */
  readonly histories: ReadonlyMap<string, MigrationHistory>;
  readonly expansions: readonly Expansion[];
  readonly members: readonly MemberKeys[];
}

/** Like {@link backupContents}, without the application's rows. */
export async function backupSchema(
  file: string,
  source: string,
  engine: SqlEngine['name'],
  signal: AbortSignal,
): Promise<BackupSchema> {
  if (!(await isSqliteBackup(file))) {
    const objects: SchemaObject[] = [];
    const members: MemberKeys[] = [];
    for await (const record of backupContents(file, source, engine, signal)) {
      signal.throwIfAborted();
      if (record.kind === 'object') objects.push(record);
      if (record.kind === 'rows' && record.table === MEMBERS)
        members.push(...parseMemberKeys(record));
    }
    return { objects, histories: new Map(), expansions: [], members };
  }
  const options = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
  let database: FileDatabase | undefined;
  try {
    database = await openFileDatabase(engine, file, 'read');
    const executor = executorOn(database.connection, options);
    return {
      objects: await schemaObjects(database.connection, options),
      histories: await migrationHistories(executor),
      expansions: await new CompatibilityTable(executor).list(),
      members: await readMemberKeys(executor),
    };
  } catch (cause) {
    throw isDqliteError(cause, 'SQL') ? invalidBackupError(source, cause) : cause;
  } finally {
    await database?.close();
  }
}
