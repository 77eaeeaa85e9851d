/** The table `core_layout`: the settings `voters` and `witness` of each node, and the number of voters in force. */
import type { SqlCallOptions, SqlExecutor, SqlParameter } from '@microcluster/dqlite';

export interface NodeSettings {
  readonly voters: number;
  readonly witness: boolean;
}

/** The key of the row that has the number of voters in force. All other keys are the IDs of Raft nodes. */
export const CLUSTER_ROW = 'cluster';

/**
 * Go members do not use this table, and it is not part of any schema version. It is created with its first row, so a
 * cluster with default settings does not have it.
 */
export class LayoutTable {
  constructor(
    private readonly sql: Pick<SqlExecutor, 'run'>,
    private readonly options: SqlCallOptions,
  ) {}

  async read(): Promise<Map<string, NodeSettings>> {
    const tables = await this.run(`SELECT 1 FROM sqlite_master WHERE name = 'core_layout'`);
    const rows =
      tables.length === 0 ? [] : await this.run('SELECT node, voters, witness FROM core_layout');
    return new Map(
      rows.map(([node, voters, witness]) => [
        String(node),
        { voters: Number(voters), witness: Number(witness) === 1 },
      ]),
    );
  }

  async write(node: string, { voters, witness }: NodeSettings): Promise<void> {
    await this.run(`CREATE TABLE IF NOT EXISTS core_layout (
  node    TEXT    PRIMARY KEY NOT NULL,
  voters  INTEGER NOT NULL,
  witness INTEGER NOT NULL
)`);
    await this.run('REPLACE INTO core_layout (node, voters, witness) VALUES (?, ?, ?)', [
      node,
      voters,
      Number(witness),
    ]);
  }

  async delete(node: string): Promise<void> {
    await this.run('DELETE FROM core_layout WHERE node = ?', [node]);
  }

  private async run(
    sql: string,
    parameters: SqlParameter[] = [],
  ): Promise<readonly (readonly unknown[])[]> {
    return (await this.sql.run(sql, parameters, this.options)).rows;
  }
}
