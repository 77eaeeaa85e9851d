/** The table `core_verification`, whose only row has the marker and the time of the last verification. */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/** Go members do not use this table, and it is not part of any schema version. The first verification creates it. */
export class VerificationTable {
  constructor(private readonly executor: SqlExecutor) {}

  /** In milliseconds since 1970, or `undefined` if there has been none. */
  async startedAt(): Promise<number | undefined> {
    if (!(await hasTable(this.executor, 'core_verification'))) return undefined;
    const [row] = await this.executor.query('SELECT started_at FROM core_verification');
    return row && Number(row['started_at']);
  }

  /** The write's Raft entry contains the bytes of `marker`. */
  async write(marker: Buffer, now: Date): Promise<void> {
    await this.executor.execute(
      'CREATE TABLE IF NOT EXISTS core_verification (marker BLOB NOT NULL, started_at INTEGER NOT NULL)',
    );
    await this.executor.execute(
      'REPLACE INTO core_verification (rowid, marker, started_at) VALUES (1, ?, ?)',
      [marker, now.getTime()],
    );
  }
}
