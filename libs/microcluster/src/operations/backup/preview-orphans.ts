/** Finds the rows of absent members by running the restore's own step on the uploaded file, which blocks no writer. */
import type { SqlEngine } from '@microcluster/dqlite';
import { flatten, is, nameOf, parseSql } from '@microcluster/dqlite/internal';
import type { SchemaObject } from '../../database/copy/contents.js';
import { matchMembers } from '../../database/member-rows/match-members.js';
import { writeContents } from '../../database/copy/write-contents.js';
import { executorOn, withConnection } from '../../database/sql/any-connection.js';
import { BULK_STATEMENT_TIMEOUT_MS } from '../../database/sql/bulk-transaction.js';
import { quoteName } from '../../database/sql/sql-literals.js';
import { backupContents } from './backup-contents.js';
import { openFileDatabase } from './file-database.js';
import { copiedRows, isReserved, type InspectedBackup, type RestorePlan } from './restore-plan.js';

/** @param file a private copy in a temporary directory. It is no longer a valid backup afterwards. */
export async function previewOrphanedRows(
  sql: SqlEngine,
  file: string,
  backup: InspectedBackup,
  plan: RestorePlan,
  signal: AbortSignal,
): Promise<string[]> {
  if (![...backup.objects, ...plan.current].some(refersToFramework)) return [];
  const options = { signal, deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
  const isText = backup.header.version === 1;
  const { connection, close } = await openFileDatabase(
    sql.name,
    isText ? `${file}.db` : file,
    'write',
  );
  try {
    await connection.run('PRAGMA foreign_keys = OFF', [], options);
    await connection.begin('immediate', options);
    if (isText) {
      const records = backupContents(file, backup.source, sql.name, signal);
      await writeContents(connection, records, () => true, options);
    }
    // A backup is untrusted input, so its triggers must not run in the daemon's process.
    for (const { name } of backup.objects.filter(({ type }) => type === 'trigger'))
      await connection.run(`DROP TRIGGER ${quoteName(name)}`, [], options);
    const { orphanedRows } = await withConnection(sql, signal, (cluster) =>
      matchMembers(copiedRows(connection, backup, plan), executorOn(cluster, options), options),
    );
    return orphanedRows;
  } finally {
    await close();
  }
}

function refersToFramework({ sql }: SchemaObject): boolean {
  return flatten(parseSql(sql)).some(
    (node, at, nodes) =>
      is(nodes[at - 1], 'REFERENCES') && isReserved(nameOf(node).replaceAll("'", '')),
  );
}
