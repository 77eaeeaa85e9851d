/** The replicated engine: one database in a dqlite cluster, accessed through a client. */
import type { ClientLease, DqliteClient } from '../client/index.js';
import { DqliteError } from '../errors/index.js';
import type { SqlParameter, SqlValue } from '../values.js';
import type {
  SqlAcquireOptions,
  SqlCallOptions,
  SqlConnection,
  SqlEngine,
  SqlEngineStats,
  SqlResult,
  SqlRow,
  SqlRunOptions,
  TransactionMode,
} from './engine.js';
import { BoundStatement } from './rewrites/bound-statement.js';
import { rewrite, type RewriteContext } from './rewrites/rewrites.js';
import { hasConvertedValues, type StoredColumns, StoredValues } from './rewrites/stored-values.js';

export interface DqliteEngineOptions {
  /** The client for the database. It determines the pool size and the default timeout. Closing the engine closes it. */
  readonly client: DqliteClient;
}

/** Runs statements: the client itself, or a lease. */
type Runner = Pick<DqliteClient | ClientLease, 'exec' | 'query' | 'sequence' | 'streamParts'>;

export class DqliteEngine implements SqlEngine {
  readonly name = 'dqlite';
  private readonly client: DqliteClient;
  private readonly stored = new StoredValues();
  private opened = false;

  constructor({ client }: DqliteEngineOptions) {
    this.client = client;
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
    await this.client.query('SELECT 1', [], options);
    this.opened = true;
  }

  run(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlRunOptions,
  ): Promise<SqlResult> {
    return runOn(this.client, this.stored, new BoundStatement(sql, parameters), options);
  }

  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return streamOn(this.client, this.stored, new BoundStatement(sql, parameters), options);
  }

  async acquire(options?: SqlAcquireOptions): Promise<SqlConnection> {
    return new DqliteLease(await this.client.acquire(options), this.stored);
  }

  async close(): Promise<void> {
    this.opened = false;
    await this.client.close();
  }
}

class DqliteLease implements SqlConnection {
  private changedSchema = false;

  constructor(
    private readonly lease: ClientLease,
    private readonly stored: StoredValues,
  ) {}

  get inTransaction(): boolean {
    return this.lease.inTransaction;
  }

  run(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlRunOptions,
  ): Promise<SqlResult> {
    const statement = new BoundStatement(sql, parameters);
    if (statement.parsed.kind === 'ddl') this.changedSchema = true;
    return runOn(this.lease, this.stored, statement, options);
  }

  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return streamOn(this.lease, this.stored, new BoundStatement(sql, parameters), options);
  }

  begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    return this.lease.begin(mode, options);
  }

  commit(options?: SqlCallOptions): Promise<void> {
    return this.endTransaction(() => this.lease.commit(options));
  }

  rollback(options?: SqlCallOptions): Promise<void> {
    return this.endTransaction(() => this.lease.rollback(options));
  }

  release(error?: Error): Promise<void> {
    return this.endTransaction(() => this.lease.release(error));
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

async function runOn(
  runner: Runner,
  stored: StoredValues,
  statement: BoundStatement,
  options: SqlRunOptions | undefined,
): Promise<SqlResult> {
  const { kind, returning } = statement.parsed;
  const isSequence = options?.followedBy !== undefined;
  const returnsRows = returning || (kind === 'read' && !isSequence);
  const wantsStored = returnsRows && options?.asStored === true;
  // A plain write must reach the client without an await, to keep its place before a COMMIT that follows at once.
  const context = wantsStored
    ? { storedColumns: await lookUpColumns(runner, stored, statement, options) }
    : undefined;
  if (options?.followedBy !== undefined) {
    const following = options.followedBy.map(({ sql, parameters }) =>
      rewrite(new BoundStatement(sql, parameters), 'dqlite-sequence'),
    );
    return runner.sequence(rewrite(statement, 'dqlite-sequence', context), following, options);
  }
  if (kind === 'ddl') {
    try {
      return await send(runner, statement, options);
    } finally {
      stored.invalidate();
    }
  }
  const mayBeConverted = wantsStored && kind === 'read' && context?.storedColumns === undefined;
  if (!mayBeConverted) return send(runner, statement, options, context);
  const result = await send(runner, statement, options);
  if (!hasConvertedValues(result)) return result;
  // The cached lookup was stale: another client has changed the schema.
  stored.invalidate();
  const storedColumns = await lookUpColumns(runner, stored, statement, options);
  return storedColumns === undefined ? result : send(runner, statement, options, { storedColumns });
}

/** Finds the columns whose values the protocol would convert. May query the schema. */
function lookUpColumns(
  runner: Runner,
  stored: StoredValues,
  statement: BoundStatement,
  options: SqlCallOptions | undefined,
): Promise<StoredColumns | undefined> {
  // The schema query need not be linearizable. If a result shows that it was stale, the read runs again.
  return stored.lookUp(statement, (query) =>
    send(runner, query, { ...options, consistency: 'leader' }),
  );
}

/** Rewrites a statement and passes it to the client. */
async function send(
  runner: Runner,
  statement: BoundStatement,
  options: SqlCallOptions | undefined,
  context?: RewriteContext,
): Promise<SqlResult> {
  const { useQuery, returning } = statement.parsed;
  const { sql, parameters, columnNames } = rewrite(statement, 'dqlite', context);
  if (!useQuery) {
    const { lastInsertId, rowsAffected } = await runner.exec(sql, parameters, options);
    return { columns: [], rows: [], lastInsertId, rowsAffected };
  }
  const { columns, rows } = await runner.query(sql, parameters, options);
  const rowsAffected = returning ? rows.length : 0;
  return { columns: columnNames ?? columns, rows, rowsAffected, lastInsertId: 0 };
}

async function* streamOn(
  runner: Runner,
  stored: StoredValues,
  statement: BoundStatement,
  options: SqlCallOptions | undefined,
): AsyncGenerator<SqlRow, void, undefined> {
  if (statement.parsed.kind !== 'read') {
    throw new DqliteError('STATEMENT_REFUSED', {
      statement: 'A streamed statement',
      reason: 'only statements that read can be streamed',
    });
  }
  const storedColumns =
    options?.asStored === true
      ? await lookUpColumns(runner, stored, statement, options)
      : undefined;
  const { sql, parameters, columnNames } = rewrite(statement, 'dqlite', { storedColumns });
  for await (const { columns, rows } of runner.streamParts(sql, parameters, options)) {
    for (const row of rows) yield toRow(columnNames ?? columns, row);
  }
}

function toRow(columns: readonly string[], row: readonly SqlValue[]): SqlRow {
  const record: SqlRow = {};
  for (let i = 0; i < columns.length; i += 1) record[columns[i] ?? ''] = row[i] ?? null;
  return record;
}
