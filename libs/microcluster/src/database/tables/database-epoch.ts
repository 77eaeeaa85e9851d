/**
 * The table `core_database_epoch`. A restore or a recovery can turn the data back, and the epoch is the one number that
 * moves forward instead. The table exists only in a database with features.
 */
import type { SqlExecutor } from '../../settings/schema-update.js';
import { hasTable } from '../sql/has-table.js';

/**
 * An SQL expression for the database's epoch: an integer below 9 × 10⁹, which is 0 at first and grows by at least
 * 3,600 with every restore, recovery, and import that affects a feature's tables. Derive from it any number that must never go backwards. It is available to
 * applications that have a feature.
 */
export const DATABASE_EPOCH_SQL = '(SELECT epoch FROM core_database_epoch)';

const MIN_STEP = 3_600;
/** The year 2223 in Unix time. A clock that is set later must not use up the remaining epochs. */
const MAX_CLOCK_SECONDS = 8e9;

/**
 * The epoch that follows `previous`. The clock can only raise it. This orders the clusters that were restored from the
 * same backup, which know nothing of each other.
 */
export function nextEpoch(previous: number, now: Date): number {
  const seconds = Math.floor(now.getTime() / 1_000);
  return Math.max(previous + MIN_STEP, Math.min(seconds, MAX_CLOCK_SECONDS));
}

export class DatabaseEpoch {
  constructor(private readonly executor: SqlExecutor) {}

  /** Creates the table unless it exists. */
  async create(): Promise<void> {
    if ((await this.read()) !== undefined) return;
    await this.executor.execute(
      'CREATE TABLE IF NOT EXISTS core_database_epoch (epoch INTEGER NOT NULL, recovery TEXT NOT NULL)',
    );
    await this.executor.execute(`INSERT INTO core_database_epoch VALUES (0, '')`);
  }

  /** The epoch, or `undefined` if the database has none. */
  async read(): Promise<number | undefined> {
    return (await this.row())?.epoch;
  }

  /** @param ofBackup the epoch of the database that the backup was taken from */
  async advanceForRestore(ofBackup: number | undefined, now: Date): Promise<void> {
    if (ofBackup !== undefined) await this.create();
    const epoch = await this.read();
    if (epoch === undefined) return;
    const next = nextEpoch(Math.max(epoch, ofBackup ?? 0), now);
    await this.executor.execute('UPDATE core_database_epoch SET epoch = ?', [next]);
  }

  /** Advances the epoch once for each recovery. @param recovery identifies the last recovery */
  async advanceForRecovery(recovery: string, now: Date): Promise<void> {
    const row = await this.row();
    if (row === undefined || row.recovery === recovery) return;
    await this.executor.execute('UPDATE core_database_epoch SET epoch = ?, recovery = ?', [
      nextEpoch(row.epoch, now),
      recovery,
    ]);
  }

  private async row(): Promise<{ readonly epoch: number; readonly recovery: unknown } | undefined> {
    if (!(await hasTable(this.executor, 'core_database_epoch'))) return undefined;
    const [row] = await this.executor.query('SELECT epoch, recovery FROM core_database_epoch');
    return row && { epoch: Number(row['epoch']), recovery: row['recovery'] };
  }
}
