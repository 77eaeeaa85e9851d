/** The part of a restore's preview that needs the backup's rows. It works on the uploaded file, and blocks no writer. */
import type { SqlEngine } from '@microcluster/dqlite';
import { flatten, is, nameOf, parseSql } from '@microcluster/dqlite/internal';
import { inCopiedContext } from '@microcluster/dqlite/internal/root-context';
import type { SchemaObject } from '../../database/copy/contents.js';
import { matchMembers } from '../../database/member-rows/match-members.js';
import { writeContents } from '../../database/copy/write-contents.js';
import { executorOn, withConnection } from '../../database/sql/any-connection.js';
import { BULK_STATEMENT_TIMEOUT_MS } from '../../database/sql/bulk-transaction.js';
import { quoteName } from '../../database/sql/sql-literals.js';
import type { Feature } from '../../settings/features.js';
import { backupContents } from './backup-contents.js';
import { openFileDatabase } from './file-database.js';
import { copiedRows, isReserved, type InspectedBackup, type RestorePlan } from './restore-plan.js';

export interface PreviewedContents {
  /** What the restore's own step does with the rows of absent members. */
  readonly orphanedRows: string[];
  /** The results of the features' option `restoreNotices`. */
  readonly notices: string[];
}

/** @param file a private copy in a temporary directory. It is no longer a valid backup afterwards. */
export async function previewContents(
  sql: SqlEngine,
  file: string,
  backup: InspectedBackup,
  plan: RestorePlan,
  signal: AbortSignal,
  features: readonly Feature[] = [],
): Promise<PreviewedContents> {
  const hooks = features.flatMap(({ restoreNotices }) => restoreNotices ?? []);
  const hasMemberRows = [...backup.objects, ...plan.current].some(refersToFramework);
  if (!hasMemberRows && hooks.length === 0) return { orphanedRows: [], notices: [] };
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
    // A backup is untrusted input, so its triggers and views must not run in the daemon's process.
    for (const { type, name } of backup.objects) {
      if (type === 'trigger' || type === 'view')
        await connection.run(`DROP ${type} IF EXISTS ${quoteName(name)}`, [], options);
    }
    return await withConnection(sql, signal, async (leader) => {
      const [copy, cluster] = [executorOn(connection, options), executorOn(leader, options)];
      const notices: string[] = [];
      for (const hook of hooks) notices.push(...(await inCopiedContext(() => hook(copy, cluster))));
      if (!hasMemberRows) return { orphanedRows: [], notices };
      const rows = copiedRows(connection, backup, plan);
      return { orphanedRows: (await matchMembers(rows, cluster, options)).orphanedRows, notices };
    });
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
