/** Runs the statements of `POST /core/control/sql?preview=1` (protocol.md, "SQL"). */
import { isDqliteError } from '@microcluster/dqlite';
import { performance } from '@microcluster/dqlite/internal/timers';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { badRequest } from '../../errors/microcluster-error.js';
import type { SqlPreview, StatementPreview, ValuePreview } from '../../protocol/sql-preview.js';
import type { ConnectionSource } from './any-connection.js';
import type { ResultLimits } from './result-limits.js';
import type { CellFormat } from './result-reader.js';
import { runBatch, stepsOf, type SqlBatchOptions } from './sql-batch.js';
import { readStep } from './step-result.js';
import { parsePreview, previewOf, previewSql } from './value-preview.js';

const MAX_STATEMENTS = 100;
const MAX_ROWS = 500;
/** For one statement. A wide result has fewer rows. */
const MAX_VALUES = 5000;
const MAX_VALUE_BYTES = 2048;
/** The approximate size of all results, in characters of JSON. Rows beyond it are dropped. */
const MAX_RESPONSE_LENGTH = 4_000_000;
const MAX_SQL_LENGTH = 200;

const PREVIEW: CellFormat<ValuePreview> = {
  select: (column) => previewSql(column, MAX_VALUE_BYTES),
  parse: parsePreview,
  parsePlain: (value) => previewOf(value, MAX_VALUE_BYTES),
  // The extra row shows that the result is longer.
  maxRows: (columns) => rowLimit(columns) + 1,
};

/**
 * Runs `query` as a batch, and returns results of bounded size whose values keep their storage class.
 *
 * @throws as `runBatch` does; InvalidValueError if there are no statements or too many
 */
export async function previewSqlBatch(
  engine: ConnectionSource,
  query: string,
  { limits, ...options }: SqlBatchOptions & { readonly limits: ResultLimits },
): Promise<SqlPreview> {
  const steps = stepsOf(query);
  if (steps.length === 0) throw new InvalidValueError('The query has no statement');
  if (steps.length > MAX_STATEMENTS) {
    throw new InvalidValueError(
      `The query has ${steps.length} statements, but the limit is ${MAX_STATEMENTS}. Run a script with "microctl sql -"`,
    );
  }
  let results: StatementPreview[] = [];
  let room = 0;
  await runBatch(engine, () => steps, options, {
    start() {
      results = [];
      room = MAX_RESPONSE_LENGTH;
    },
    async handle(step, context) {
      const result: StatementPreview = {
        sql: step.sql.slice(0, MAX_SQL_LENGTH),
        columns: null,
        rows: [],
        truncated: false,
        rows_affected: 0,
        duration_ms: 0,
      };
      results.push(result);
      if (context === undefined) return;
      const startedAt = performance.now();
      result.rows_affected = await readStep(context, step, {
        format: PREVIEW,
        limits,
        columns(names) {
          if (names.length > 0) result.columns = [...names];
        },
        row(cells) {
          result.truncated ||=
            result.rows.length === rowLimit(cells.length) ||
            (room -= JSON.stringify(cells).length) < 0;
          if (!result.truncated) result.rows.push(cells);
        },
      }).catch(rethrowPlainly);
      result.duration_ms = Math.round((performance.now() - startedAt) * 10) / 10;
    },
  });
  return { results };
}

/** Keeps only SQLite's own message of an error in a statement. */
function rethrowPlainly(cause: unknown): never {
  if (!isDqliteError(cause, 'SQL') || cause.serverMessage === undefined) throw cause;
  throw badRequest(cause.serverMessage, { cause });
}

function rowLimit(columns: number): number {
  return Math.min(MAX_ROWS, Math.floor(MAX_VALUES / columns));
}
