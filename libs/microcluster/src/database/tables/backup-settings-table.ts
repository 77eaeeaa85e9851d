/** The column `core_backup_id.settings`, which has the backup settings that an administrator has chosen. */
import { z } from 'zod';
import { s3DestinationSchema } from '../../protocol/cluster-backups.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';
import { BackupIdTable } from './backup-id-table.js';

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

/**
 * The column is added at the first change. A new table would be the application's for release 0.6, whose restore would
 * drop it.
 */
export class BackupSettingsTable {
  constructor(private readonly executor: SqlExecutor) {}

  async read(): Promise<StoredBackupSettings> {
    return storedSchema.parse(JSON.parse(String((await this.row())?.['settings'] ?? '{}')));
  }

  /** Call it in a transaction. */
  async write(settings: StoredBackupSettings): Promise<void> {
    const { executor } = this;
    await new BackupIdTable(executor).readOrCreate();
    if ((await this.row())?.['settings'] === undefined)
      await executor.execute('ALTER TABLE core_backup_id ADD COLUMN settings TEXT');
    await executor.execute('UPDATE core_backup_id SET settings = ?', [JSON.stringify(settings)]);
  }

  private async row(): Promise<Record<string, unknown> | undefined> {
    if (!(await hasTable(this.executor, 'core_backup_id'))) return undefined;
    return (await this.executor.query('SELECT * FROM core_backup_id'))[0];
  }
}
