/** Runs the statements of `POST /core/control/sql?preview=1` (protocol.md, "SQL"). */
import { isDqliteError } from '@microcluster/dqlite';
import { performance } from '@microcluster/dqlite/internal/timers';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { badRequest } from '../../errors/microcluster-error.js';
import type { SqlPreview, StatementPreview, ValuePreview } from '../../protocol/sql-preview.js';
import type { AnyConnection, CallOptions, ConnectionSource } from './any-connection.js';
import { withBatch, type SqlBatchOptions } from './sql-batch.js';
import { quoteAlways } from './sql-literals.js';
import { splitOperatorSql, type SqlStatement } from './sql-splitter.js';
import { parsePreview, previewOf, previewSql } from './value-preview.js';

const MAX_STATEMENTS = 100;
const MAX_ROWS = 500;
/** For one statement. A wide result has fewer rows. */
const MAX_VALUES = 5000;
const MAX_VALUE_BYTES = 2048;
/** The approximate size of all results, in characters of JSON. Rows beyond it are dropped. */
const MAX_RESPONSE_LENGTH = 4_000_000;
const MAX_SQL_LENGTH = 200;

interface Result extends Pick<StatementPreview, 'columns' | 'rows_affected'> {
  /** Has one more row than {@link rowLimit} if the result is longer. */
  readonly rows: ValuePreview[][];
}

const NO_RESULT: Result = { columns: null, rows: [], rows_affected: 0 };

/**
 * Like `runSqlBatch`, but returns results of bounded size whose values keep their storage class.
 *
 * @throws as `runSqlBatch` does; InvalidValueError if there are no statements or too many
 */
export async function previewSqlBatch(
  engine: ConnectionSource,
  query: string,
  options: SqlBatchOptions,
): Promise<SqlPreview> {
  const statements = splitOperatorSql(query);
  if (statements.length === 0) throw new InvalidValueError('The query has no statement');
  if (statements.length > MAX_STATEMENTS) {
    throw new InvalidValueError(
      `The query has ${statements.length} statements, but the limit is ${MAX_STATEMENTS}. Run a script with "microctl sql -"`,
    );
  }
  const { signal } = options;
  return withBatch(engine, options, async (batch) => {
    const results: StatementPreview[] = [];
    let room = MAX_RESPONSE_LENGTH;
    for (const [at, statement] of statements.entries()) {
      const kept =
        batch.hasCommitted && options.readOnly !== true
          ? '; earlier statements were committed'
          : '';
      const position = `statement ${at + 1} of ${statements.length}${kept}`;
      const startedAt = performance.now();
      const { rows: found, ...result } =
        (await batch.runWith(statement, position, (connection) =>
          preview(connection, statement, { signal }).catch(rethrowPlainly),
        )) ?? NO_RESULT;
      const rows = found
        .slice(0, rowLimit(result.columns ?? []))
        .filter((row) => (room -= JSON.stringify(row).length) >= 0);
      results.push({
        ...result,
        sql: statement.sql.slice(0, MAX_SQL_LENGTH),
        rows,
        truncated: rows.length < found.length,
        duration_ms: Math.round((performance.now() - startedAt) * 10) / 10,
      });
    }
    return { results };
  });
}

/** Keeps only SQLite's own message of an error in a statement. */
function rethrowPlainly(cause: unknown): never {
  if (!isDqliteError(cause, 'SQL') || cause.serverMessage === undefined) throw cause;
  throw badRequest(cause.serverMessage, { cause });
}

function rowLimit(columns: readonly string[]): number {
  return Math.min(MAX_ROWS, Math.floor(MAX_VALUES / columns.length));
}

async function preview(
  connection: AnyConnection,
  { sql, isQuery, returnsRows }: SqlStatement,
  options: CallOptions,
): Promise<Result> {
  if (isQuery) return previewQuery(connection, sql, options);
  // PRAGMA, EXPLAIN and RETURNING cannot be subqueries, so their results are truncated here.
  const { columns, rows, rowsAffected } = await connection.run(sql, [], {
    ...options,
    asStored: true,
  });
  return {
    columns: returnsRows && columns.length > 0 ? [...columns] : null,
    rows: rows
      .slice(0, rowLimit(columns) + 1)
      .map((row) => row.map((value) => previewOf(value, MAX_VALUE_BYTES))),
    rows_affected: rowsAffected,
  };
}

/** Runs `sql` as a subquery, so that the database stops at the row limit. */
async function previewQuery(
  connection: AnyConnection,
  sql: string,
  options: CallOptions,
): Promise<Result> {
  // Compile the statement alone first, so that a syntax error refers to the operator's text.
  await connection.run(`EXPLAIN QUERY PLAN ${sql}`, [], options);
  // The join adds a row of NULLs, because the embedded engine has no column names for an empty result.
  const { columns } = await connection.run(
    `SELECT result.* FROM (SELECT 1) LEFT JOIN (SELECT * FROM (${sql}) LIMIT 0) AS result`,
    [],
    options,
  );
  const values = columns.map(
    (name, at) => `${previewSql(`result.${quoteAlways(name)}`, MAX_VALUE_BYTES)} AS c${at}`,
  );
  // OFFSET keeps SQLite from flattening the subquery, which would evaluate random() several times for one value.
  const { rows } = await connection.run(
    `SELECT ${values.join(', ')} FROM (SELECT * FROM (${sql}) LIMIT ${rowLimit(columns) + 1} OFFSET 0) AS result`,
    [],
    options,
  );
  return {
    columns: [...columns],
    rows: rows.map((row) => row.map(parsePreview)),
    rows_affected: 0,
  };
}
