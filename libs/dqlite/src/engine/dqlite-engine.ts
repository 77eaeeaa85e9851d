/** The replicated engine: one database in a dqlite cluster, accessed through a client. */
import { atStatement, batchOf, EMPTY_RESULT } from '../client/connection/sequence.js';
import type { ClientLease, DqliteClient, SqlBatchStatement } from '../client/index.js';
import { DqliteError } from '../errors/index.js';
import { copyParameters, type SqlParameter, type SqlValue } from '../values.js';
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
import { BoundStatement } from '../sql/rewrites/bound-statement.js';
import { rewriteToSend, type RewriteContext } from '../sql/rewrites/rewrites.js';
import { hasConvertedValues, isColumnMismatch, StoredValues } from './stored-values.js';
import { checkRunOptions } from './run-options.js';
import type { StoredColumns } from '../sql/rewrites/stored-values.js';

export interface DqliteEngineOptions {
  /** The client for the database. It determines the pool size and the default timeout. Closing the engine closes it. */
  readonly client: DqliteClient;
}

/** Runs statements: the client itself, or a lease. */
type Runner = Pick<DqliteClient | ClientLease, 'batch' | 'exec' | 'query' | 'streamParts'>;

/** How often a statement is sent if the schema keeps changing between its lookup and its execution. */
const MAX_ATTEMPTS = 4;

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
    await this.client.query('SELECT 1', [], { ...options, consistency: 'leader' });
    this.opened = true;
  }

  run(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): Promise<SqlResult> {
    return runOn(
      this.client,
      this.stored,
      new BoundStatement(sql, copyParameters(parameters)),
      options,
    );
  }

  batch(
    statements: readonly SqlBatchStatement[],
    options?: SqlBatchOptions,
  ): Promise<readonly SqlResult[]> {
    return runBatch(this.client, this.stored, statements, options);
  }

  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return streamOn(
      this.client,
      this.stored,
      new BoundStatement(sql, copyParameters(parameters)),
      options,
    );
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
    options?: SqlCallOptions,
  ): Promise<SqlResult> {
    const statement = new BoundStatement(sql, copyParameters(parameters));
    if (statement.parsed.kind === 'ddl') this.changedSchema = true;
    return runOn(this.lease, this.stored, statement, options);
  }

  batch(
    statements: readonly SqlBatchStatement[],
    options?: SqlBatchOptions,
  ): Promise<readonly SqlResult[]> {
    return runBatch(this.lease, this.stored, statements, options);
  }

  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return streamOn(
      this.lease,
      this.stored,
      new BoundStatement(sql, copyParameters(parameters)),
      options,
    );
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
  options: SqlCallOptions | undefined,
): Promise<SqlResult> {
  checkRunOptions(options);
  const { kind, returning } = statement.parsed;
  const returnsRows = returning || kind === 'read';
  // A plain write must reach the client without an await, to keep its place before a COMMIT that follows at once.
  if (returnsRows && options?.asStored === true) {
    return runAsStored(runner, stored, statement, options);
  }
  if (kind !== 'ddl') return send(runner, statement, options);
  try {
    return await send(runner, statement, options);
  } finally {
    stored.invalidate();
  }
}

/** Starts again if the result shows that another client has changed the schema since the lookup. */
async function runAsStored(
  runner: Runner,
  stored: StoredValues,
  statement: BoundStatement,
  options: SqlCallOptions,
): Promise<SqlResult> {
  for (let attempt = 1; ; attempt += 1) {
    const storedColumns = await lookUpColumns(runner, stored, statement, options);
    const lookup = { statement, storedColumns, attempt };
    try {
      const result = await send(runner, statement, options, lookup);
      if (!isStaleResult(lookup, result)) return result;
    } catch (error) {
      if (!isStaleError(lookup, error)) throw error;
    }
    stored.invalidate();
  }
}

/** Like {@link runAsStored}. A batch that has written is not repeated. */
async function runBatch(
  runner: Runner,
  stored: StoredValues,
  batch: readonly SqlBatchStatement[],
  options: SqlBatchOptions = {},
): Promise<SqlResult[]> {
  const steps = batchOf(batch, options) ?? [];
  const asStored = options.asStored === true;
  const writes = steps.some(({ statement }) => statement.writes);
  const lookupOptions: SqlCallOptions = writes ? { ...options, consistency: 'leader' } : options;
  for (let attempt = 1; ; attempt += 1) {
    const lookups: Lookup[] = [];
    const known = new Map<string, SqlResult>();
    for (const { statement: parsed, parameters, index } of steps) {
      const statement = new BoundStatement(parsed.sql, parameters);
      try {
        // Without a lookup, the write reaches the client before a COMMIT that follows at once.
        const completesWrite = options.asOneWrite === true && lookups.length > 0;
        const lookup =
          asStored &&
          parsed.useQuery &&
          !completesWrite &&
          lookUpColumns(runner, stored, statement, lookupOptions, known);
        lookups.push({ statement, storedColumns: lookup ? await lookup : undefined, attempt });
      } catch (error) {
        throw atStatement(error, index);
      }
    }
    try {
      const results = await sendBatch(runner, batch, lookups, options);
      const isStale =
        asStored && lookups.some((it, at) => isStaleResult(it, results[at] ?? EMPTY_RESULT));
      if (isStale) stored.invalidate();
      if (!isStale || writes) return results;
    } catch (error) {
      if (!lookups.some((lookup) => isStaleError(lookup, error))) throw error;
      stored.invalidate();
    }
  }
}

async function sendBatch(
  runner: Runner,
  batch: readonly SqlBatchStatement[],
  lookups: readonly Lookup[],
  options: SqlBatchOptions,
): Promise<SqlResult[]> {
  const sent = lookups.map((lookup) => rewriteToSend(lookup.statement, 'dqlite', options, lookup));
  const statements = sent.map(({ sql, parameters }, at) => ({ ...batch[at], sql, parameters }));
  const results = await runner.batch(statements, options);
  return results.map((it, at) => ({ ...it, columns: sent[at]?.columnNames ?? it.columns }));
}

interface Lookup extends RewriteContext {
  readonly statement: BoundStatement;
  readonly attempt: number;
}

function isStaleResult(
  { statement, storedColumns, attempt }: Lookup,
  result: Pick<SqlResult, 'rows'>,
): boolean {
  const canRepeat = statement.parsed.kind === 'read' && attempt < MAX_ATTEMPTS;
  return canRepeat && storedColumns === undefined && hasConvertedValues(result);
}

function isStaleError({ statement, storedColumns, attempt }: Lookup, error: unknown): boolean {
  const isExpanded = statement.parsed.followsSchema && storedColumns !== undefined;
  return isExpanded && attempt < MAX_ATTEMPTS && isColumnMismatch(error);
}

/** Finds the columns whose values the protocol would convert. May query the schema. */
function lookUpColumns(
  runner: Runner,
  stored: StoredValues,
  statement: BoundStatement,
  options: SqlCallOptions | undefined,
  /** The results of the schema queries that the statements of one batch share. */
  known?: Map<string, SqlResult>,
): Promise<StoredColumns | undefined> {
  // The schema query need not be linearizable. If a result shows that it was stale, the read runs again.
  const consistency =
    options?.consistency === 'local' && !statement.parsed.writes ? 'local' : 'leader';
  return stored.lookUp(statement, async (query) => {
    const result =
      known?.get(query.sql) ?? (await send(runner, query, { ...options, consistency }));
    known?.set(query.sql, result);
    return result;
  });
}

/** Rewrites a statement and passes it to the client. */
async function send(
  runner: Runner,
  statement: BoundStatement,
  options: SqlCallOptions | undefined,
  context?: RewriteContext,
): Promise<SqlResult> {
  const { useQuery, returning } = statement.parsed;
  const { sql, parameters, columnNames } = rewriteToSend(statement, 'dqlite', options, context);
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
  const asStored = options?.asStored === true;
  for (let attempt = 1; ; attempt += 1) {
    const storedColumns = asStored
      ? await lookUpColumns(runner, stored, statement, options)
      : undefined;
    const lookup = { statement, storedColumns, attempt };
    const { sql, parameters, columnNames } = rewriteToSend(statement, 'dqlite', options, lookup);
    // As in runAsStored(), but only until the consumer has received a row.
    let canRestart = asStored;
    let isStale = false;
    try {
      for await (const part of runner.streamParts(sql, parameters, options)) {
        isStale = canRestart && isStaleResult(lookup, part);
        if (isStale) break;
        canRestart = false;
        for (const row of part.rows) yield toRow(columnNames ?? part.columns, row);
      }
      if (!isStale) return;
    } catch (error) {
      if (!canRestart || !isStaleError(lookup, error)) throw error;
    }
    stored.invalidate();
  }
}

function toRow(columns: readonly string[], row: readonly SqlValue[]): SqlRow {
  const record: SqlRow = {};
  for (let i = 0; i < columns.length; i += 1) record[columns[i] ?? ''] = row[i] ?? null;
  return record;
}
