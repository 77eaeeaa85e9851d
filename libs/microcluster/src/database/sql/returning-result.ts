/** Runs an operator's write with RETURNING. Its result cannot be streamed, so trials that are undone measure it first. */
import { is, parseSql, split, textOf } from '@microcluster/dqlite/internal';
import type { AnyResult } from './any-connection.js';
import { conversionChecks } from './result-checks.js';
import { resultColumns } from './result-columns.js';
import { rowBytesSql } from './result-limits.js';
import { deliver, type ResultReader } from './result-reader.js';
import type { ScriptStep } from './script-step.js';
import type { StepContext } from './sql-batch.js';
import { quoteAlways } from './sql-literals.js';

/** The memory of a small value in a result. */
const VALUE_BYTES = 64;
/** Marks a real beyond 2^53, which the embedded engine would take for a rounded integer. */
const LARGE_REAL = 'large real ';
/** The name of a returned value in the subquery that formats or checks it. */
const VALUE = 'c';
/** A trial would change the values of these functions. */
const READS_LAST_WRITE = /\b(?:last_insert_rowid|changes)\s*\(/i;

/** A write whose RETURNING clause can be replaced. */
interface Write {
  readonly names: readonly string[];
  /** A query with the same columns. */
  readonly query: string;
  readonly withoutRows: string;
  /** The write with `select` applied to each value. */
  returning(select: (column: string, at: number) => string): string;
}

/** @returns the number of affected rows */
export async function readReturning<Cell>(
  context: StepContext,
  step: ScriptStep,
  reader: ResultReader<Cell>,
): Promise<number> {
  const { connection, options, inTransaction } = context;
  const { select, parse } = reader.format;
  // Compile the statement alone first, so that an error refers to the operator's text.
  await connection.run(`EXPLAIN QUERY PLAN ${step.sql}`, [], options);
  if (!inTransaction) await connection.begin('immediate', options);
  const write = await parseWrite(context, step);
  if (!READS_LAST_WRITE.test(step.sql)) await requireSmall(context, write, reader);
  const sql = select ? write.returning((it) => markLargeReal(it, select(it))) : step.sql;
  const result = await connection.run(sql, [], options);
  await deliver({ ...result, columns: write.names }, reader, (value) =>
    parse(select ? withLargeReal(value) : value),
  );
  if (!inTransaction) await connection.commit(options);
  return result.rowsAffected;
}

async function parseWrite(context: StepContext, { sql, target }: ScriptStep): Promise<Write> {
  const nodes = parseSql(sql);
  const start = nodes.findIndex((node) => is(node, 'RETURNING'));
  const next = nodes.findIndex((node, at) => at > start && is(node, 'ORDER', 'LIMIT'));
  const end = next === -1 ? nodes.length : next;
  const [head, tail] = [textOf(nodes.slice(0, start)), textOf(nodes.slice(end))];
  const items = split(nodes.slice(start + 1, end)).map(textOf);
  // The clause can refer to the statement's common table expressions.
  const verb = nodes.findIndex((node) => is(node, 'INSERT', 'REPLACE', 'UPDATE', 'DELETE'));
  const from = `FROM ${quoteAlways(target)}`;
  const query = `${textOf(nodes.slice(0, verb))} SELECT ${items.join()} ${from}`;
  const all = items.includes('*') ? await resultColumns(context, `SELECT * ${from}`) : [];
  const values = items.flatMap((item) => (item === '*' ? all.map(quoteAlways) : item));
  return {
    names: await resultColumns(context, query),
    query,
    withoutRows: `${head} ${tail}`,
    returning(select) {
      // The subquery evaluates an item once, and accepts its alias. Do not use a CTE, which SQLite stores, and which then
      // turns the real 3.0 into 3. The first SELECT names the value, and keeps SQLite 3.40 from giving it a wrong affinity.
      const list = values.map(
        (item, at) =>
          `(SELECT ${select(VALUE, at)} FROM (SELECT NULL AS ${VALUE} WHERE 0 UNION ALL SELECT ${item} LIMIT 1 OFFSET 0)) AS c${at}`,
      );
      return `${head} RETURNING ${list.join()} ${tail}`;
    },
  };
}

async function requireSmall<Cell>(
  context: StepContext,
  write: Write,
  { format, limits }: ResultReader<Cell>,
): Promise<void> {
  const width = write.names.length;
  let bytes = (await tryOut(context, write.withoutRows)).rowsAffected * width * VALUE_BYTES;
  if (bytes <= limits.maxBytes) {
    const values = write.names.map(() => VALUE);
    const checks = format.select ? [] : await conversionChecks(context, write.query, values);
    const sizes = write.returning(
      (column, at) => `ifnull(${checks[at] ?? 'NULL'}, ${rowBytesSql([column])})`,
    );
    for (const size of (await tryOut(context, sizes)).rows.flat()) bytes += Number(size);
  }
  if (bytes <= limits.maxBytes) return;
  throw limits.tooLarge(
    'the result of RETURNING is',
    'remove that clause, or change fewer rows in one statement',
  );
}

/** Runs a write and undoes it. If it fails, the batch rolls back its transaction. */
async function tryOut({ connection, options }: StepContext, sql: string): Promise<AnyResult> {
  await connection.run('SAVEPOINT microcluster_trial', [], options);
  const result = await connection.run(sql, [], options);
  await connection.run('ROLLBACK TO microcluster_trial', [], options);
  await connection.run('RELEASE microcluster_trial', [], options);
  return result;
}

function markLargeReal(column: string, otherwise: string): string {
  return `CASE WHEN typeof(${column}) = 'real' AND abs(${column}) > ${Number.MAX_SAFE_INTEGER}
    THEN printf('${LARGE_REAL}%!.20e', ${column}) ELSE ${otherwise} END`;
}

function withLargeReal(value: unknown): unknown {
  if (typeof value !== 'string' || !value.startsWith(LARGE_REAL)) return value;
  return Number(value.slice(LARGE_REAL.length).replace('Inf', 'Infinity'));
}
