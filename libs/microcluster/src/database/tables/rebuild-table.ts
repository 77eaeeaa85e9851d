/** The table `core_rebuild`, which has a row while the cluster awaits a restore. */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** It is not part of any schema version, and exists only between a bootstrap with `rebuild` and the end of the wait. */
export class RebuildTable {
  constructor(private readonly executor: SqlExecutor) {}

  async isPending(): Promise<boolean> {
    if (!(await hasTable(this.executor, 'core_rebuild'))) return false;
    return (await this.executor.query('SELECT 1 FROM core_rebuild')).length > 0;
  }

  async begin(): Promise<void> {
    await this.executor.execute('CREATE TABLE core_rebuild (pending INTEGER NOT NULL)');
    await this.executor.execute('INSERT INTO core_rebuild VALUES (1)');
  }

  /** Drops the table, because earlier releases would take it for one of the application's. Idempotent. */
  async end(): Promise<void> {
    await this.executor.execute('DROP TABLE IF EXISTS core_rebuild');
  }
}
