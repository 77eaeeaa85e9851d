/** The table `core_member_removals`, which records removals that have begun, so that a retry can resume them. */
import { z } from 'zod';
import type { SqlExecutor, SqlInput } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** A removal whose first irreversible step has been taken. */
export interface RemovalRecord {
  /** The name of the member that is being removed, or was removed. */
  readonly name: string;
  /** The member's `ip:port`. */
  readonly address: string;
  /** The member's Raft node id, or `undefined` if it was not in the Raft configuration. */
  readonly nodeId: bigint | undefined;
  /** Whether every step has been taken. */
  readonly isDone: boolean;
}

const rowSchema = z
  .object({ name: z.string(), address: z.string(), node_id: z.string(), done: z.coerce.number() })
  .transform((row): RemovalRecord => ({
    name: row.name,
    address: row.address,
    nodeId: row.node_id === '' ? undefined : BigInt(row.node_id),
    isDone: row.done === 1,
  }));

/** The number of finished removals to keep. The oldest are deleted first. */
const MAX_RECORDS = 1000;

/**
 * Removal records by member name. Go members do not use this table, and it is not part of any schema version. It is
 * created by the first removal, so it may be missing at any time.
 */
export class RemovalsTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** The last removal of a member called `name`. */
  async byName(name: string): Promise<RemovalRecord | undefined> {
    if (!(await hasTable(this.executor, 'core_member_removals'))) return undefined;
    const rows = await this.executor.query(
      'SELECT name, address, node_id, done FROM core_member_removals WHERE name = ?',
      [name],
    );
    return rows.map((row) => rowSchema.parse(row))[0];
  }

  /** Records that the removal has begun. Replaces an earlier record with the same name. */
  async begin(removal: Omit<RemovalRecord, 'isDone'>): Promise<void> {
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS core_member_removals (
  id      INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL,
  name    TEXT    NOT NULL,
  address TEXT    NOT NULL,
  node_id TEXT    NOT NULL,
  done    INTEGER NOT NULL,
  UNIQUE (name)
)`,
    );
    await this.remove('name = ?', removal.name);
    await this.executor.execute(
      'INSERT INTO core_member_removals (name, address, node_id, done) VALUES (?, ?, ?, 0)',
      [removal.name, removal.address, String(removal.nodeId ?? '')],
    );
  }

  /** Records that every step has been taken. */
  async finish(name: string): Promise<void> {
    if (!(await hasTable(this.executor, 'core_member_removals'))) return;
    await this.executor.execute('UPDATE core_member_removals SET done = 1 WHERE name = ?', [name]);
    await this.remove(
      'done = 1 AND id <= (SELECT MAX(id) FROM core_member_removals) - ?',
      MAX_RECORDS,
    );
  }

  /** Deletes the record of a removal, because a member with that name is being admitted again. */
  async forget(name: string): Promise<void> {
    if (await hasTable(this.executor, 'core_member_removals')) await this.remove('name = ?', name);
  }

  private async remove(condition: string, value: SqlInput): Promise<void> {
    await this.executor.execute(`DELETE FROM core_member_removals WHERE ${condition}`, [value]);
  }
}
