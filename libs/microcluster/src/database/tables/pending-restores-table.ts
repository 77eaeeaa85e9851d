/** The table `core_pending_restores`, which has a row for each member that has yet to react to the last restore. */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

const TABLE = 'core_pending_restores';
const OF_MEMBER = 'member_id = (SELECT id FROM core_cluster_members WHERE name = ?)';

/** The first restore creates the table. Go members do not use it, and it is not part of any schema version. */
export class PendingRestoresTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** The ID of the restore that is pending for this member, if there is one. */
  async read(member: string): Promise<string | undefined> {
    if (!(await hasTable(this.executor, TABLE))) return undefined;
    const sql = `SELECT restore_id FROM ${TABLE} WHERE ${OF_MEMBER}`;
    const [row] = await this.executor.query(sql, [member]);
    return row && String(row['restore_id']);
  }

  /** Makes a restore pending for all members. Call it in the restore's transaction. */
  async record(id: string): Promise<void> {
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS ${TABLE} (member_id INTEGER PRIMARY KEY, restore_id TEXT NOT NULL)`,
    );
    await this.executor.execute(`DELETE FROM ${TABLE}`);
    await this.executor.execute(`INSERT INTO ${TABLE} SELECT id, ? FROM core_cluster_members`, [
      id,
    ]);
  }

  /** Deletes the member's row, unless a later restore has replaced it. Call it in a transaction. */
  async complete(member: string, id: string): Promise<void> {
    if ((await this.read(member)) !== id) return;
    await this.executor.execute(`DELETE FROM ${TABLE} WHERE ${OF_MEMBER}`, [member]);
  }
}
