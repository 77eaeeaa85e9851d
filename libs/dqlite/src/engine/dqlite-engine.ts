/** The replicated engine: one database in a dqlite cluster, accessed through a client. */
import type { ClientLease, DqliteClient, SqlBatchStatement } from '../client/index.js';
import type { SqlParameter } from '../values.js';
import { DqliteExecutor } from './dqlite-executor.js';
import type {
  SqlAcquireOptions,
  SqlBatchOptions,
  SqlCallOptions,
  SqlConnection,
  SqlEngine,
  SqlEngineStats,
  SqlResult,
  SqlRow,
  TransactionMode,
} from './engine.js';
import { StoredValues } from './stored-values.js';

export interface DqliteEngineOptions {
  /** The client for the database. It determines the pool size and the default timeout. Closing the engine closes it. */
  readonly client: DqliteClient;
}

export class DqliteEngine implements SqlEngine {
  readonly name = 'dqlite';
  private readonly client: DqliteClient;
  private readonly stored = new StoredValues();
  private readonly executor: DqliteExecutor<DqliteClient>;
  private opened = false;

  constructor({ client }: DqliteEngineOptions) {
    this.client = client;
    this.executor = new DqliteExecutor(client, this.stored);
  }

  get isOpen(): boolean {
    return this.opened;
  }

  get stats(): SqlEngineStats {
    return this.client.stats;
  }

  get deadlineMs(): number {
    return this.client.deadlineMs;
  }

  /** @throws DqliteError `NO_LEADER`, or any other error that keeps the client from reaching the database */
  async open(options?: SqlCallOptions): Promise<void> {
    await this.client.query('SELECT 1', [], { ...options, consistency: 'leader' });
    this.opened = true;
  }

  run(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): Promise<SqlResult> {
    return this.executor.run(sql, parameters, options);
  }

  batch(
    statements: readonly SqlBatchStatement[],
    options?: SqlBatchOptions,
  ): Promise<readonly SqlResult[]> {
    return this.executor.batch(statements, options);
  }

  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return this.executor.stream(sql, parameters, options);
  }

  async acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    return new DqliteLease(await this.client.acquire(options), this.stored);
  }

  async close(): Promise<void> {
    this.opened = false;
    await this.client.close();
  }
}

class DqliteLease extends DqliteExecutor<ClientLease> implements SqlConnection {
  get inTransaction(): boolean {
    return this.runner.inTransaction;
  }

  begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    return this.runner.begin(mode, options);
  }

  commit(options?: SqlCallOptions): Promise<void> {
    return this.endTransaction(() => this.runner.commit(options));
  }

  rollback(options?: SqlCallOptions): Promise<void> {
    return this.endTransaction(() => this.runner.rollback(options));
  }

  release(error?: Error): Promise<void> {
    return this.endTransaction(() => this.runner.release(error));
  }

  /**
   * A transaction that changes the schema sees a different schema than other connections, and lookups against both may
   * have been cached.
   */
  private async endTransaction(end: () => Promise<void>): Promise<void> {
    try {
      await end();
    } finally {
      if (this.changedSchema) this.stored.invalidate();
      this.changedSchema = false;
    }
  }
}
