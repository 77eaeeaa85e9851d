/** The types of an application's migrations. */
import type { MigrationInterface } from 'typeorm';

/** A statement parameter. Bind times as strings from `encodeTime`, never as `Date`. */
export type SqlInput = null | number | bigint | string | Uint8Array;

/** A row, by column name. The caller parses each value. */
export type SqlRow = Readonly<Record<string, unknown>>;

/**
 * Runs one statement at a time, inside the transaction that its owner has open. Both methods reject with the database's
 * error.
 */
export interface SqlExecutor {
  /** Runs a statement that returns rows. */
  query(sql: string, params?: readonly SqlInput[]): Promise<SqlRow[]>;
  /** Runs a statement that returns no rows. `affected` counts the inserted, updated or deleted rows. */
  execute(sql: string, params?: readonly SqlInput[]): Promise<{ readonly affected: number }>;
}

/** A migration as a function. It runs inside the transaction that applies all pending migrations. */
export type SchemaUpdate = (executor: SqlExecutor) => Promise<void>;

/** A migration of the application: a function, or a TypeORM migration class whose `up` method is run. */
export type ExternalUpdate = SchemaUpdate | (new () => MigrationInterface);
