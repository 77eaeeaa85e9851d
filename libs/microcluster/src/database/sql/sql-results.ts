/** Writes the results of `POST /core/control/sql` as they arrive, in one of its two formats (protocol.md, "SQL"). */
import { isUtf8 } from 'node:buffer';
import { badRequest } from '../../errors/microcluster-error.js';
import { stringifyJson } from '../../protocol/json.js';
import type { SqlStreamLine } from '../../protocol/sql-stream.js';
import { formatTime } from '../../protocol/time.js';
import type { ConnectionSource } from './any-connection.js';
import {
  decodedParts,
  enclosed,
  jsonString,
  writeArray,
  type JsonText,
  type ResultOutput,
} from './json-parts.js';
import type { ResultLimits } from './result-limits.js';
import type { CellFormat, ResultReader } from './result-reader.js';
import { runBatch, stepsOf, type BatchHandler, type SqlBatchOptions } from './sql-batch.js';
import { readStep } from './step-result.js';
import { formatReal } from './value-preview.js';

export interface ResultOptions extends SqlBatchOptions {
  readonly limits: ResultLimits;
  readonly output: ResultOutput;
}

/**
 * Runs `query`, and writes the JSON of an `SqlBatch`, whose values are converted as Go members convert them.
 *
 * @throws as {@link runBatch} does, and 400 for an empty query
 */
export async function writeSqlBatch(
  engine: ConnectionSource,
  query: string,
  { limits, output, ...options }: ResultOptions,
): Promise<void> {
  let before = '[';
  await run(
    engine,
    query,
    { ...options, reportsCommits: false },
    {
      async start() {
        before = '[';
        await output.clear();
        await output.write('{"Results":');
      },
      async handle(step, context) {
        let head = '{"type":"exec","columns":null,"rows":';
        let hasRows = false;
        const reader: ResultReader<JsonText> = {
          format: GO,
          limits,
          columns(names) {
            head = `{"type":"select","columns":${stringifyJson(names)},"rows":`;
          },
          row(cells) {
            const prefix = hasRows ? ',' : `${before}${head}[`;
            hasRows = true;
            return writeArray(output, prefix, cells);
          },
        };
        // A pragma is a query in this format, even if the batch applies it itself.
        if (step.returnsRows) await reader.columns([]);
        const affected = context ? await readStep(context, step, reader) : 0;
        await output.write(
          `${hasRows ? ']' : `${before}${head}null`},"rows_affected":${affected}}`,
        );
        before = ',';
      },
    },
  );
  await output.write(before === '[' ? 'null}' : ']}');
}

/** Like {@link writeSqlBatch}, but writes lines of `SqlStreamLine` with the values as they are stored. */
export async function writeSqlStream(
  engine: ConnectionSource,
  query: string,
  { limits, output, ...options }: ResultOptions,
): Promise<void> {
  const write = (line: SqlStreamLine): Promise<void> => output.write(`${stringifyJson(line)}\n`);
  const reader: ResultReader<JsonText> = {
    format: STORED,
    limits,
    columns: (names) => write({ columns: [...names] }),
    row: (cells) => writeArray(output, '', cells, '\n'),
  };
  await run(engine, query, options, {
    async start(statements) {
      await output.clear();
      await write({ statements });
    },
    async handle(step, context) {
      const affected = context ? await readStep(context, step, reader) : 0;
      await write({ rows_affected: affected });
    },
  });
}

async function run(
  engine: ConnectionSource,
  query: string,
  options: SqlBatchOptions,
  handler: BatchHandler,
): Promise<void> {
  if (query === '') throw badRequest('No query provided');
  const steps = stepsOf(query);
  if (steps.length === 0) await handler.start(0);
  else await runBatch(engine, () => steps, options, handler);
}

const GO: CellFormat<JsonText> = { parse: jsonCell, parsePlain: jsonCell };

/**
 * The JSON of a result cell (protocol.md, "SQL"). Numbers (`bigint` beyond 2^53), strings, booleans and null are
 * unchanged. Times become RFC 3339, and blobs become strings. JSON has no infinities, so they become `+Inf` and `-Inf`.
 */
export function jsonCell(cell: unknown): JsonText {
  if (cell instanceof Date) return jsonString(formatTime(cell));
  if (typeof cell === 'string' || Buffer.isBuffer(cell)) return jsonString(cell);
  if (cell === Infinity) return '"+Inf"';
  if (cell === -Infinity) return '"-Inf"';
  return stringifyJson(cell);
}

const TEXT_TAG = 't';

/**
 * The JSON of a `StoredCell`. Text and blobs arrive as tagged bytes, because the wire protocol ends a string at a NUL
 * character. Integers arrive as digits, so that every number is a real.
 */
const STORED: CellFormat<JsonText> = {
  select: (column) => `CASE typeof(${column})
    WHEN 'integer' THEN CAST(${column} AS TEXT)
    WHEN 'text' THEN CAST('${TEXT_TAG}' || ${column} AS BLOB)
    WHEN 'blob' THEN CAST('b' || ${column} AS BLOB)
    ELSE ${column} END`,
  parse(value) {
    if (typeof value === 'string') return stringifyJson({ sql: value });
    if (typeof value === 'number') return stringifyJson({ sql: formatReal(value) });
    if (!Buffer.isBuffer(value)) return 'null';
    const bytes = value.subarray(1);
    const isText = value.toString('latin1', 0, 1) === TEXT_TAG;
    if (isText && isUtf8(bytes)) return jsonString(bytes);
    const [before, after] = isText ? ['CAST(', ' AS TEXT)'] : ['', ''];
    const digits = decodedParts(bytes, 'hex').map((part) => part.toUpperCase());
    return enclosed(`{"sql":"${before}X'`, digits, `'${after}"}`);
  },
  parsePlain: (value) =>
    stringifyJson(value === null || typeof value === 'string' ? value : { sql: String(value) }),
};
