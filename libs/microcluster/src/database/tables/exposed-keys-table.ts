/**
 * The table `core_exposed_keys`: private keys that may be known outside the cluster, and that all members must know
 * about.
 */
import { z } from 'zod';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/**
 * How the key was exposed:
 *
 * - `table`: it was stored in the member table, and therefore in backups.
 * - `removed`: a member that held it was removed.
 * - `left`: that member has reported that it deleted the key.
 */
const exposureSchema = z.enum(['table', 'removed', 'left']);

const rowSchema = z.object({
  /** The SHA-256 hash of the public key, in lowercase hex. */
  key: z.string(),
  how: exposureSchema,
  /** The member's name. */
  member: z.string(),
});
/** One key that one member held. */
export type ExposedKeyRecord = Readonly<z.output<typeof rowSchema>>;

/** The number of records to keep. Those of deleted keys go first, and then the oldest. */
const MAX_RECORDS = 100;

/**
 * Go members do not use this table, and it is not part of any schema version. It is created with its first row, so it
 * may be missing at any time.
 */
export class ExposedKeysTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** Returns the records, newest first. */
  async list(): Promise<ExposedKeyRecord[]> {
    if (!(await hasTable(this.executor, 'core_exposed_keys'))) return [];
    const rows = await this.executor.query(
      'SELECT key, how, member FROM core_exposed_keys ORDER BY id DESC',
    );
    return rows.map((row) => rowSchema.parse(row));
  }

  /** Replaces any earlier record of this key and member. */
  async add({ key, how, member }: ExposedKeyRecord): Promise<void> {
    await this.executor.execute(
      `CREATE TABLE IF NOT EXISTS core_exposed_keys (
  id     INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL,
  key    TEXT    NOT NULL,
  how    TEXT    NOT NULL,
  member TEXT    NOT NULL,
  UNIQUE (key, member)
)`,
    );
    await this.executor.execute(
      'INSERT OR REPLACE INTO core_exposed_keys (key, how, member) VALUES (?, ?, ?)',
      [key, how, member],
    );
    await this.executor.execute(
      `DELETE FROM core_exposed_keys WHERE id NOT IN
  (SELECT id FROM core_exposed_keys ORDER BY how = 'left', id DESC LIMIT ?)`,
      [MAX_RECORDS],
    );
  }

  /** Records that the member has reported deleting the key. */
  async markDeleted(key: string, member: string): Promise<void> {
    if (!(await hasTable(this.executor, 'core_exposed_keys'))) return;
    await this.executor.execute(
      `UPDATE core_exposed_keys SET how = 'left' WHERE key = ? AND member = ? AND how = 'removed'`,
      [key, member],
    );
  }
}
