/** The table `core_layout`: the settings `voters` and `witness` of each node, and the number of voters in force. */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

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
  constructor(private readonly executor: SqlExecutor) {}

  async read(): Promise<Map<string, NodeSettings>> {
    if (!(await hasTable(this.executor, 'core_layout'))) return new Map();
    const rows = await this.executor.query('SELECT node, voters, witness FROM core_layout');
    return new Map(
      rows.map(({ node, voters, witness }) => [
        String(node),
        { voters: Number(voters), witness: Number(witness) === 1 },
      ]),
    );
  }

  async write(node: string, { voters, witness }: NodeSettings): Promise<void> {
    await this.executor.execute(`CREATE TABLE IF NOT EXISTS core_layout (
  node    TEXT    PRIMARY KEY NOT NULL,
  voters  INTEGER NOT NULL,
  witness INTEGER NOT NULL
)`);
    await this.executor.execute(
      'REPLACE INTO core_layout (node, voters, witness) VALUES (?, ?, ?)',
      [node, voters, Number(witness)],
    );
  }

  async delete(node: string): Promise<void> {
    await this.executor.execute('DELETE FROM core_layout WHERE node = ?', [node]);
  }
}
