/** The table `core_compaction`, whose only row has the Raft index of the last compaction. */
import type { SqlCallOptions, SqlExecutor } from '@microcluster/dqlite';

/** Go members do not use this table, and it is not part of any schema version. The first compaction creates it. */
export class CompactionTable {
  constructor(
    private readonly sql: Pick<SqlExecutor, 'run'>,
    private readonly options: SqlCallOptions,
  ) {}

  /** 0 if the database has never been compacted. */
  async read(): Promise<number> {
    const tables = await this.run(`SELECT 1 FROM sqlite_master WHERE name = 'core_compaction'`);
    if (tables.length === 0) return 0;
    return Number((await this.run('SELECT raft_index FROM core_compaction'))[0]?.[0] ?? 0);
  }

  async write(index: number): Promise<void> {
    await this.run('CREATE TABLE IF NOT EXISTS core_compaction (raft_index INTEGER NOT NULL)');
    await this.run('REPLACE INTO core_compaction (rowid, raft_index) VALUES (1, ?)', [index]);
  }

  private async run(
    sql: string,
    parameters: number[] = [],
  ): Promise<readonly (readonly unknown[])[]> {
    return (await this.sql.run(sql, parameters, this.options)).rows;
  }
}
