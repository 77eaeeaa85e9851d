/** Logs the keys that migrations remove without a trigger: through REPLACE, or in a rebuild that leaves rows out. */
import type { SqlExecutor } from '@microcluster/nest';
import { MAX_KEYS } from './restored-keys.js';
import { foldName, keySql, quoteName } from './row-keys.js';
import { LOG, type StoredTable } from './triggers.js';

/**
 * Copies the table's keys.
 *
 * @returns a function to call after the migrations, with the table if it is still watched
 */
export async function rememberKeys(
  sql: SqlExecutor,
  old: StoredTable,
): Promise<(table: StoredTable | undefined) => Promise<void>> {
  const copy = `temp.${quoteName(`cluster_keys_of_${old.name}`)}`;
  const columns = old.key.map(quoteName);
  await sql.execute(
    `CREATE TABLE ${copy} AS SELECT ${columns.join(', ')} FROM ${quoteName(old.name)}`,
  );
  const [head] = await sql.query(`SELECT coalesce(max(revision), 0) AS revision FROM ${LOG}`);
  return async (table) => {
    if (table !== undefined && hasSameKey(old, table)) {
      const remaining = `SELECT ${table.key.map(quoteName).join(', ')} FROM ${quoteName(table.name)}`;
      await sql.execute(
        `INSERT INTO ${LOG} (source, row_key)
          SELECT ?1, ${keySql('removed', old.key)} FROM (SELECT * FROM ${copy} EXCEPT ${remaining}) AS removed
          EXCEPT SELECT source, row_key FROM ${LOG} WHERE revision > ?2 LIMIT ${MAX_KEYS}`,
        [foldName(table.name), Number(head?.['revision'])],
      );
    }
    await sql.execute(`DROP TABLE ${copy}`);
  };
}

/** Without a rebuild, only the names of the key's columns can change. */
function hasSameKey(old: StoredTable, table: StoredTable): boolean {
  if (old.key.length !== table.key.length) return false;
  return old.id === table.id || foldName(old.key.join()) === foldName(table.key.join());
}
