/** Runs the statements of `POST /core/internal/sql` (protocol.md, "SQL"). */
import { classify } from '@microcluster/dqlite/internal';
import { errorMessage } from '../../errors/causes.js';
import { badRequest } from '../../errors/microcluster-error.js';
import type { SqlBatch, SqlResult } from '../../protocol/schemas.js';
import { formatTime } from '../../protocol/time.js';
import {
  withConnection,
  type AnyConnection,
  type CallOptions,
  type ConnectionSource,
} from './any-connection.js';
import { readOnly } from './read-only-connection.js';
import { splitOperatorSql, type SqlStatement } from './sql-splitter.js';

/** The options of a batch. */
export interface SqlBatchOptions {
  /** Aborts the batch. Uncommitted statements are rolled back. */
  readonly signal: AbortSignal;
  /** Runs all statements in one transaction, which they must not end themselves. Default `false`. */
  readonly transaction?: boolean;
  /** Rejects the first statement that would change anything, with the reason `QUERY_WRITES`. Default `false`. */
  readonly readOnly?: boolean;
}

/**
 * Runs the statements in `query` in order on one connection. Each statement commits separately, unless the query has
 * `BEGIN` and `COMMIT` or `options.transaction` is set. If a statement fails, the open transaction is rolled back, and
 * earlier commits remain.
 *
 * @returns one result per statement, or `null` if the query has only separators and comments
 * @throws MicroclusterError 400 for an empty query, for SQL that SQLite rejects, and for a query that leaves its
 * transaction open. Other database errors keep their status. The message starts with `Failed to execute query` for a
 * statement that returns rows, and with `Failed to exec query` otherwise.
 */
export async function runSqlBatch(
  engine: ConnectionSource,
  query: string,
  options: SqlBatchOptions,
): Promise<SqlBatch> {
  if (query === '') throw badRequest('No query provided');
  const statements = splitOperatorSql(query);
  if (statements.length === 0) return { Results: null };
  return withBatch(engine, options, async (batch) => {
    const results: SqlResult[] = [];
    for (const [at, statement] of statements.entries()) {
      results.push(await batch.run(statement, `statement ${at + 1} of ${statements.length}`));
    }
    return { Results: results };
  });
}

/** Starts a batch on a connection from `engine`, and finishes it after `work`. */
export function withBatch<T>(
  engine: ConnectionSource,
  { signal, ...options }: SqlBatchOptions,
  work: (batch: BatchRun) => Promise<T>,
): Promise<T> {
  return withConnection(engine, signal, async (acquired) => {
    const connection = options.readOnly === true ? await readOnly(acquired, { signal }) : acquired;
    const batch = new BatchRun(connection, { signal }, options.transaction === true);
    await batch.start();
    const result = await work(batch);
    await batch.finish();
    return result;
  });
}

/** Runs statements one at a time, by the rules of {@link runSqlBatch}. After a failure, release the connection. */
export class BatchRun {
  /** Whether a statement has been committed, so that a failure no longer undoes everything. */
  hasCommitted = false;
  private inTransaction = false;

  /** @param single whether all statements run in one transaction */
  constructor(
    private readonly connection: AnyConnection,
    private readonly callOptions: CallOptions,
    private readonly single: boolean,
  ) {}

  async start(): Promise<void> {
    if (this.single) await this.connection.begin('immediate', this.callOptions);
  }

  /** @param position the statement's position in the batch, for the error message */
  async run(statement: SqlStatement, position: string): Promise<SqlResult> {
    const result = await this.runWith(statement, position, (connection) =>
      connection.run(statement.sql, [], this.callOptions),
    );
    if (result === undefined) return NOTHING;
    const { columns, rows, rowsAffected } = result;
    if (!statement.returnsRows) return { ...NOTHING, rows_affected: rowsAffected };
    const cells = rows.map((row) => row.map(jsonCell));
    return {
      type: 'select',
      columns: [...columns],
      rows: cells.length > 0 ? cells : null,
      rows_affected: rowsAffected,
    };
  }

  /**
   * Like {@link run}, but `execute` sends the statement.
   *
   * @returns `undefined` for a statement that begins or ends a transaction, for which `execute` is not called
   */
  async runWith<T>(
    statement: SqlStatement,
    position: string,
    execute: (connection: AnyConnection) => Promise<T>,
  ): Promise<T | undefined> {
    try {
      if (await this.control(statement)) return undefined;
      const result = await execute(this.connection);
      this.hasCommitted ||= !this.single && !this.inTransaction && classify(statement.sql).writes;
      return result;
    } catch (cause) {
      throw failed(statement, cause, position);
    }
  }

  async finish(): Promise<void> {
    if (this.single) await this.connection.commit(this.callOptions);
    else if (this.inTransaction) {
      throw badRequest(
        'The query leaves its transaction open, so it was rolled back; end it with COMMIT',
      );
    }
  }

  /** Runs the statement if it begins or ends a transaction. @returns whether it did */
  private async control(statement: SqlStatement): Promise<boolean> {
    const { callOptions, connection } = this;
    switch (controlOf(statement)) {
      case 'begin':
        if (this.single || this.inTransaction) {
          throw badRequest('cannot start a transaction within a transaction');
        }
        await connection.begin(
          statement.opening[1] === 'DEFERRED' ? 'deferred' : 'immediate',
          callOptions,
        );
        this.inTransaction = true;
        return true;
      case 'commit':
        this.requireTransaction('commit');
        await connection.commit(callOptions);
        this.hasCommitted = true;
        this.inTransaction = false;
        return true;
      case 'rollback':
        this.requireTransaction('rollback');
        await connection.rollback(callOptions);
        this.inTransaction = false;
        return true;
      case 'savepoint':
        if (!this.single && !this.inTransaction) {
          throw badRequest('a savepoint needs an open transaction; begin the query with BEGIN');
        }
        break;
      case undefined:
    }
    return false;
  }

  private requireTransaction(what: string): void {
    if (this.single) throw badRequest(`cannot ${what} - the whole query is one transaction`);
    if (!this.inTransaction) throw badRequest(`cannot ${what} - no transaction is active`);
  }
}

const NOTHING: SqlResult = { type: 'exec', columns: null, rows: null, rows_affected: 0 };

type Control = 'begin' | 'commit' | 'rollback' | 'savepoint';

function controlOf({ opening }: SqlStatement): Control | undefined {
  switch (opening[0]) {
    case 'BEGIN':
      return 'begin';
    case 'COMMIT':
    case 'END':
      return 'commit';
    case 'ROLLBACK':
      return opening[1] === 'TO' || opening[2] === 'TO' ? undefined : 'rollback';
    case 'SAVEPOINT':
      return 'savepoint';
    default:
      return undefined;
  }
}

function failed(statement: SqlStatement, cause: unknown, which: string): Error {
  const verb = statement.returnsRows ? 'execute' : 'exec';
  const detail = errorMessage(cause);
  const reason = `Failed to ${verb} query: ${detail} (${which})`;
  // An error from SQLite itself is the client's mistake. Any other error keeps the status of its cause.
  const isMistake =
    cause instanceof Error &&
    'code' in cause &&
    (cause.code === 'SQL' || cause.code === 'BAD_REQUEST');
  return isMistake ? badRequest(reason, { cause }) : new Error(reason, { cause });
}

/**
 * Converts a result cell for JSON (protocol.md, "SQL"). Numbers (`bigint` beyond 2^53), strings, booleans and null are
 * unchanged. Times become RFC 3339, and blobs become strings. JSON has no infinities, so they become `+Inf` and `-Inf`.
 */
export function jsonCell(cell: unknown): unknown {
  if (cell instanceof Date) return formatTime(cell);
  if (cell instanceof Uint8Array) return Buffer.from(cell).toString('utf8');
  if (cell === Infinity) return '+Inf';
  if (cell === -Infinity) return '-Inf';
  return cell ?? null;
}
