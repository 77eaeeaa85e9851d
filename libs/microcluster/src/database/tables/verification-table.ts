/** The table `core_verification`, whose only row has the marker and the time of the last verification. */
import type { SqlCallOptions, SqlExecutor } from '@microcluster/dqlite';

/** Go members do not use this table, and it is not part of any schema version. The first verification creates it. */
export class VerificationTable {
  constructor(
    private readonly sql: Pick<SqlExecutor, 'run'>,
    private readonly options: SqlCallOptions,
  ) {}

  /** In milliseconds since 1970, or `undefined` if there has been none. */
  async startedAt(): Promise<number | undefined> {
    const { sql, options } = this;
    const table = await sql.run(
      `SELECT 1 FROM sqlite_master WHERE name = 'core_verification'`,
      [],
      options,
    );
    if (table.rows.length === 0) return undefined;
    const [row] = (await sql.run('SELECT started_at FROM core_verification', [], options)).rows;
    return row && Number(row[0]);
  }

  /** The write's Raft entry contains the bytes of `marker`. */
  async write(marker: Buffer, now: Date): Promise<void> {
    const { sql, options } = this;
    await sql.run(
      'CREATE TABLE IF NOT EXISTS core_verification (marker BLOB NOT NULL, started_at INTEGER NOT NULL)',
      [],
      options,
    );
    await sql.run(
      'REPLACE INTO core_verification (rowid, marker, started_at) VALUES (1, ?, ?)',
      [marker, now.getTime()],
      options,
    );
  }
}
