/** The table `core_backup_settings`, whose only row has the backup settings that an administrator has chosen. */
import { z } from 'zod';
import { s3DestinationSchema } from '../../protocol/cluster-backups.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** Loose, so that a change keeps the fields of a later release. */
const storedSchema = z.looseObject({
  time: z.string().optional(),
  time_zone: z.string().optional(),
  keep: z.int().min(1).optional(),
  recipients: z.array(z.string()).default([]),
  /** The access key is encrypted, because SQL can read this table. */
  s3: s3DestinationSchema.extend({ sealed_access_key: z.string() }).optional(),
});
export type StoredBackupSettings = z.output<typeof storedSchema>;

/** Go members do not use this table, and it is not part of any schema version. It is created with its first row. */
export class BackupSettingsTable {
  constructor(private readonly executor: SqlExecutor) {}

  async read(): Promise<StoredBackupSettings> {
    const [row] = (await hasTable(this.executor, 'core_backup_settings'))
      ? await this.executor.query('SELECT settings FROM core_backup_settings')
      : [];
    return storedSchema.parse(row === undefined ? {} : JSON.parse(String(row['settings'])));
  }

  /** Call it in a transaction. */
  async write(settings: StoredBackupSettings): Promise<void> {
    const { executor } = this;
    await executor.execute(
      'CREATE TABLE IF NOT EXISTS core_backup_settings (settings TEXT NOT NULL)',
    );
    await executor.execute('DELETE FROM core_backup_settings');
    await executor.execute('INSERT INTO core_backup_settings VALUES (?)', [
      JSON.stringify(settings),
    ]);
  }
}
