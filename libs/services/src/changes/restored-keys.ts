/** Logs the keys that a restore removes. Reconcilers replay the log after a restore, and so clean up after these rows. */
import { DATABASE_EPOCH_SQL, type SqlExecutor } from '@microcluster/nest';
import { Logger } from '@nestjs/common';
import { jobPrefix, RECONCILERS_TABLE } from './reconciler-jobs.js';
import { foldName, keySql, quoteName } from './row-keys.js';
import { LOG, readTables, type StoredTable } from './triggers.js';

/** The log keeps 100,000 entries. The rest is for the writes that follow before the reconcilers have read it. */
export const MAX_KEYS = 90_000;
const KEYS = 'temp.cluster_keys_before_restore';

/** In these statements, `?1` is a table's name in the log, and `?2` the prefix of its reconcilers' names. */
const ITS_RECONCILERS = `FROM ${RECONCILERS_TABLE} WHERE instr(name, ?2) = 1`;
const PENDING_KEYS = `SELECT json_extract(data, '$.key') FROM cluster_jobs WHERE instr(name, ?2) = 1 AND finished_at IS NULL
  UNION SELECT row_key FROM ${LOG} WHERE source = ?1 AND revision > (SELECT coalesce(min(iif(
    json_extract(state, '$.position.epoch') = ${DATABASE_EPOCH_SQL}, json_extract(state, '$.position.revision'), 0
  )), 0) ${ITS_RECONCILERS})`;

export async function beforeRestore(sql: SqlExecutor): Promise<() => Promise<void>> {
  const read = () => readTables(sql.query.bind(sql));
  const before = [...(await read())].filter(([, { key }]) => key.length > 0);
  await sql.execute(`CREATE TABLE ${KEYS} (source TEXT, row_key TEXT, is_reconciled INTEGER)`);
  for (const [source, table] of before) {
    await sql.execute(
      `INSERT INTO ${KEYS} SELECT ?1, row_key, EXISTS (SELECT 1 ${ITS_RECONCILERS})
        FROM (${keysOf(table)} UNION ${PENDING_KEYS}) WHERE row_key IS NOT NULL`,
      [source, jobPrefix(source)],
    );
  }
  return async () => {
    const after = await read();
    for (const [source, old] of before) {
      const table = after.get(source);
      // Without the table or with another primary key, a reconciler could not interpret the old keys.
      const isComparable = table !== undefined && foldName(keysOf(table)) === foldName(keysOf(old));
      const remains = isComparable ? `row_key IN (${keysOf(table)})` : 'true';
      await sql.execute(`DELETE FROM ${KEYS} WHERE source = ? AND ${remains}`, [source]);
    }
    await sql.execute(`INSERT INTO ${LOG} (source, row_key)
      SELECT source, row_key FROM ${KEYS} ORDER BY is_reconciled DESC LIMIT ${MAX_KEYS}`);
    const [row] = await sql.query(`SELECT count(*) AS count FROM ${KEYS} WHERE is_reconciled`);
    const count = Number(row?.['count']);
    if (count > MAX_KEYS) {
      new Logger('ClusterChanges').warn(
        `The restore removes ${count} reconciled rows, but reconcilers run for only ${MAX_KEYS} of them. To clean up after the others, add an @ExternalKeys() method`,
      );
    }
    await sql.execute(`DROP TABLE ${KEYS}`);
  };
}

function keysOf({ name, key }: StoredTable): string {
  return `SELECT ${keySql('t', key)} AS row_key FROM ${quoteName(name)} AS t`;
}
