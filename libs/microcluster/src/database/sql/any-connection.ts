/** A connection to any database: either to an engine, or to a backup file. */
import type { SqlCallOptions, SqlParameter } from '@microcluster/dqlite';
import type { SqlExecutor } from '../../settings/schema-update.js';

/** The signal and deadline of one call. */
export type CallOptions = Pick<SqlCallOptions, 'signal' | 'deadlineMs' | 'asStored'>;

/** The result of one statement. */
export interface AnyResult {
  /** The names of the result columns. May be empty if there are no rows. */
  readonly columns: readonly string[];
  readonly rows: readonly (readonly unknown[])[];
  readonly rowsAffected: number;
}

/** A value that can be bound to a statement. */
export type BoundValue = Exclude<SqlParameter, boolean | Date>;

/** A connection that belongs to one caller until it is released. */
export interface AnyConnection {
  /** The preferred number of parameters per statement. Default: a number that every dqlite server accepts. */
  readonly usualParameters?: number;
  run(sql: string, parameters?: readonly BoundValue[], options?: CallOptions): Promise<AnyResult>;
  stream(
    sql: string,
    parameters?: readonly BoundValue[],
    options?: CallOptions,
  ): AsyncIterable<Record<string, unknown>>;
  begin(mode: 'immediate' | 'deferred', options?: CallOptions): Promise<void>;
  commit(options?: CallOptions): Promise<void>;
  rollback(options?: CallOptions): Promise<void>;
  /** Rolls back any open transaction. If `error` is given, the connection is not reused. */
  release(error?: Error): Promise<void>;
}

/** A source of connections, such as an engine. */
export interface ConnectionSource {
  acquire(options?: CallOptions): Promise<AnyConnection>;
}

/** Runs `work` with a connection from `engine`, and always releases it. */
export async function withConnection<Connection extends AnyConnection, T>(
  engine: { acquire(options?: CallOptions): Promise<Connection> },
  signal: AbortSignal,
  work: (connection: Connection) => Promise<T>,
): Promise<T> {
  const connection = await engine.acquire({ signal });
  try {
    return await work(connection);
  } finally {
    await connection.release();
  }
}

/** An executor that returns rows as objects keyed by column name. On an engine, each statement commits by itself. */
export function executorOn(
  connection: Pick<AnyConnection, 'run'>,
  options: CallOptions & Pick<SqlCallOptions, 'internal' | 'consistency'>,
): SqlExecutor {
  return {
    async query(sql, parameters = []) {
      const { columns, rows } = await connection.run(sql, parameters, options);
      return rows.map((row) => Object.fromEntries(columns.map((name, at) => [name, row[at]])));
    },
    async execute(sql, parameters = []) {
      return { affected: (await connection.run(sql, parameters, options)).rowsAffected };
    },
  };
}
