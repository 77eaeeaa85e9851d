/** The replicated engine: one database of a dqlite cluster, through its client. */
import type { ClientLease, DqliteClient } from '../client/index.js';
import { classify } from '../client/sql/statement.js';
import { DqliteError } from '../errors/index.js';
import { StoredText, type SqlParameter, type SqlValue } from '../values.js';
import { MAX_NARROW_PARAMETERS } from '../wire/index.js';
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
import { type BoundStatement, inlineParameters, limitParameters } from './rewrites/literals.js';
import { hasChangedValues, StoredValues } from './rewrites/stored-values.js';
import { shortenColumnNames } from './rewrites/column-names.js';

export interface DqliteEngineOptions {
  /** The client of the database; the engine closes it. Pool size and deadline are its. */
  readonly client: DqliteClient;
}

/** Whatever of the client runs statements: the client itself, or a lease. */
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

  /** @throws DqliteError `NO_LEADER` and what else keeps the client from reaching the database */
  async open(options?: SqlCallOptions): Promise<void> {
    await this.client.query('SELECT 1', [], options);
    this.opened = true;
  }

  run(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlRunOptions,
  ): Promise<SqlResult> {
    return runOn(this.client, this.stored, sql, parameters, options);
  }

  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return streamOn(this.client, this.stored, sql, parameters, options);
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
    if (classify(sql).kind === 'ddl') this.changedSchema = true;
    return runOn(this.lease, this.stored, sql, parameters, options);
  }

  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options?: SqlCallOptions,
  ): AsyncIterable<SqlRow> {
    return streamOn(this.lease, this.stored, sql, parameters, options);
  }

  begin(mode: TransactionMode, options?: SqlCallOptions): Promise<void> {
    return this.lease.begin(mode, options);
  }

  commit(options?: SqlCallOptions): Promise<void> {
    return this.ending(() => this.lease.commit(options));
  }

  rollback(options?: SqlCallOptions): Promise<void> {
    return this.ending(() => this.lease.rollback(options));
  }

  release(error?: Error): Promise<void> {
    return this.ending(() => this.lease.release(error));
  }

  /** While a transaction changes the schema, it sees another one than everybody else; both were remembered. */
  private async ending(end: () => Promise<void>): Promise<void> {
    try {
      await end();
    } finally {
      if (this.changedSchema) this.stored.forget();
      this.changedSchema = false;
    }
  }
}

async function runOn(
  runner: Runner,
  stored: StoredValues,
  sql: string,
  parameters: readonly SqlParameter[],
  options: SqlRunOptions | undefined,
): Promise<SqlResult> {
  const { kind, returning } = classify(sql);
  if (options?.followedBy !== undefined) {
    const isRewritten = returning && options.asStored === true;
    const text = isRewritten ? await storedText(runner, stored, sql, parameters, options) : sql;
    const following = options.followedBy.map((next) => sendable(next.sql, next.parameters));
    return runner.sequence(sendable(text, parameters), following, options);
  }
  if (kind === 'ddl') {
    try {
      return await send(runner, sql, parameters, options);
    } finally {
      stored.forget();
    }
  }
  const yields = kind === 'read' || returning;
  if (options?.asStored !== true || !yields) return send(runner, sql, parameters, options);
  const text = await storedText(runner, stored, sql, parameters, options);
  const result = await send(runner, text, parameters, options);
  if (text !== sql || kind !== 'read' || !hasChangedValues(result)) return result;
  stored.forget();
  const again = await storedText(runner, stored, sql, parameters, options);
  return again === sql ? result : send(runner, again, parameters, options);
}

/** The statement that yields what is stored; {@link StoredValues} may ask the schema first. */
function storedText(
  runner: Runner,
  stored: StoredValues,
  sql: string,
  parameters: readonly SqlParameter[],
  options: SqlCallOptions | undefined,
): Promise<string> {
  // What the schema says need not be linearizable: a result that shows it to be out of date is read again.
  const limits: SqlCallOptions = { ...options, consistency: 'leader' };
  return stored.statementFor(sql, (text, which) =>
    send(runner, text, which === 'asked' ? parameters : [], limits),
  );
}

async function send(
  runner: Runner,
  sql: string,
  parameters: readonly SqlParameter[],
  options: SqlCallOptions | undefined,
): Promise<SqlResult> {
  const { useQuery, returning } = classify(sql);
  const narrow = shortenColumnNames(sql);
  const statement = sendable(narrow?.sql ?? sql, parameters);
  if (!useQuery) {
    const result = await runner.exec(statement.sql, statement.parameters, options);
    return { columns: [], rows: [], ...result };
  }
  const { columns, rows } = await runner.query(statement.sql, statement.parameters, options);
  const rowsAffected = returning ? rows.length : 0;
  return { columns: narrow?.names ?? columns, rows, rowsAffected, lastInsertId: 0 };
}

async function* streamOn(
  runner: Runner,
  stored: StoredValues,
  sql: string,
  parameters: readonly SqlParameter[],
  options: SqlCallOptions | undefined,
): AsyncGenerator<SqlRow, void, undefined> {
  if (classify(sql).kind !== 'read') {
    throw new DqliteError('STATEMENT_REFUSED', {
      statement: 'A streamed statement',
      reason: 'only statements that read can be streamed',
    });
  }
  const text =
    options?.asStored === true ? await storedText(runner, stored, sql, parameters, options) : sql;
  const narrow = shortenColumnNames(text);
  const statement = sendable(narrow?.sql ?? text, parameters);
  const parts = runner.streamParts(statement.sql, statement.parameters, options);
  for await (const { columns, rows } of parts) {
    for (const row of rows) yield toRow(narrow?.names ?? columns, row);
  }
}

function toRow(columns: readonly string[], row: readonly SqlValue[]): SqlRow {
  const record: SqlRow = {};
  for (let i = 0; i < columns.length; i += 1) record[columns[i] ?? ''] = row[i] ?? null;
  return record;
}

/**
 * Servers before 1.12 take 255 parameters (rule 6). Those beyond are written into the statement, on every
 * server alike: it stays one statement and one round trip, and works the same in a mixed cluster.
 */
function sendable(sql: string, parameters: readonly SqlParameter[]): BoundStatement {
  const given = parameters.some(hasNul)
    ? inlineParameters(sql, parameters, hasNul)
    : { sql, parameters };
  const count = given.parameters.length;
  return count > MAX_NARROW_PARAMETERS && classify(given.sql).parameterCount === count
    ? limitParameters(given.sql, given.parameters, MAX_NARROW_PARAMETERS)
    : given;
}

/** On the wire, a text ends there. */
function hasNul(value: SqlParameter): boolean {
  return value instanceof StoredText && value.bytes.includes(0);
}
