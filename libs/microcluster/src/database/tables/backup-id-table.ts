/** The table `core_backup_id`, whose only row identifies this cluster in the keys of its backups in S3. */
import { randomBytes } from 'node:crypto';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/**
 * Go members do not use this table, and it is not part of any schema version. A restore keeps it, so a cluster that was
 * restored from another cluster's backup never deletes that cluster's backups.
 */
export class BackupIdTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** Sixteen hexadecimal digits, or `undefined` if the cluster has no ID yet. */
  async read(): Promise<string | undefined> {
    if (!(await hasTable(this.executor, 'core_backup_id'))) return undefined;
    const [row] = await this.executor.query('SELECT id FROM core_backup_id');
    return row && String(row['id']);
  }

  /** Call it in a transaction. */
  async readOrCreate(): Promise<string> {
    const stored = await this.read();
    if (stored !== undefined) return stored;
    const id = randomBytes(8).toString('hex');
    await this.executor.execute('CREATE TABLE IF NOT EXISTS core_backup_id (id TEXT NOT NULL)');
    await this.executor.execute('INSERT INTO core_backup_id (id) VALUES (?)', [id]);
    return id;
  }
}
