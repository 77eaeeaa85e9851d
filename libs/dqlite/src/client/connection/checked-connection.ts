import type { SqlValue } from '../../values.js';

export type Rows = readonly (readonly SqlValue[])[];

/** The connection during one call. No other statement runs on it until that call ends. */
export interface CheckedConnection {
  readonly inTransaction: boolean;
  run(sql: string): Promise<Rows>;
  /** Runs `work` in a new transaction. */
  transaction<T>(work: () => Promise<T>): Promise<T>;
  /** Rolls the caller's transaction back, and rejects further statements until the caller rolls it back too. */
  abort(): Promise<void>;
}

/** Call it after an edit of `sqlite_master`. A connection loads the schema again only if its version has changed. */
export async function reloadSchema(connection: CheckedConnection): Promise<void> {
  const [[version] = []] = await connection.run('PRAGMA schema_version');
  await connection.run(`PRAGMA schema_version = ${Number(version) + 1}`);
}
