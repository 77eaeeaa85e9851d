/** The table `core_virtual_address`, whose only row has the address that an administrator has set for the cluster. */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** Go members do not use this table, and it is not part of any schema version. It is created with its first row. */
export class VirtualAddressTable {
  constructor(private readonly executor: SqlExecutor) {}

  async read(): Promise<string | undefined> {
    if (!(await hasTable(this.executor, 'core_virtual_address'))) return undefined;
    const [row] = await this.executor.query('SELECT address FROM core_virtual_address');
    return row && String(row['address']);
  }

  /** @param address `undefined` clears it */
  async write(address: string | undefined): Promise<void> {
    const { executor } = this;
    await executor.execute(
      'CREATE TABLE IF NOT EXISTS core_virtual_address (address TEXT NOT NULL)',
    );
    await executor.execute('DELETE FROM core_virtual_address');
    if (address !== undefined)
      await executor.execute('INSERT INTO core_virtual_address VALUES (?)', [address]);
  }
}
