/**
 * The table `core_update_turn`, whose only row names the member that may run its `SCHEMA_UPDATE` program, or restart
 * after a restore.
 */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

export interface UpdateLock {
  /** Distinguishes the acquisitions of one member. */
  readonly id: string;
  readonly member: string;
}

/** The first acquisition creates the table. It is not part of any schema version. Call each method in a transaction. */
export class UpdateLockTable {
  constructor(private readonly executor: SqlExecutor) {}

  async read(): Promise<UpdateLock | undefined> {
    if (!(await hasTable(this.executor, 'core_update_turn'))) return undefined;
    const [row] = await this.executor.query('SELECT id, member FROM core_update_turn');
    return row && { id: String(row['id']), member: String(row['member']) };
  }

  /** Stores `next` unless the lock has changed since the caller read `expected`. Idempotent. */
  async replace(expected: UpdateLock | undefined, next: UpdateLock): Promise<boolean> {
    const current = await this.read();
    if (current?.id !== expected?.id) return current?.id === next.id;
    await this.executor.execute(
      'CREATE TABLE IF NOT EXISTS core_update_turn (id TEXT NOT NULL, member TEXT NOT NULL)',
    );
    await this.executor.execute('DELETE FROM core_update_turn');
    await this.executor.execute('INSERT INTO core_update_turn VALUES (?, ?)', [
      next.id,
      next.member,
    ]);
    return true;
  }

  /** Releases the lock if `member` holds it. */
  async release(member: string): Promise<void> {
    if ((await this.read())?.member !== member) return;
    await this.executor.execute('DELETE FROM core_update_turn');
  }
}
