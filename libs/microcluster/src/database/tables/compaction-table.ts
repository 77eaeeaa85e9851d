/** The table `core_compaction`, whose only row has the Raft index of the last compaction. */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** Go members do not use this table, and it is not part of any schema version. The first compaction creates it. */
export class CompactionTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** 0 if the database has never been compacted. */
  async read(): Promise<number> {
    if (!(await hasTable(this.executor, 'core_compaction'))) return 0;
    const [row] = await this.executor.query('SELECT raft_index FROM core_compaction');
    return Number(row?.['raft_index'] ?? 0);
  }

  async write(index: number): Promise<void> {
    const { executor } = this;
    await executor.execute(
      'CREATE TABLE IF NOT EXISTS core_compaction (raft_index INTEGER NOT NULL)',
    );
    await executor.execute('REPLACE INTO core_compaction (rowid, raft_index) VALUES (1, ?)', [
      index,
    ]);
  }
}
