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
