/** What the import and the export of `microcluster data` have in common. */
import { isDqliteError, type SqlEngine } from '@microcluster/dqlite';
import type { DataSource, QueryRunner } from 'typeorm';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { BULK_STATEMENT_TIMEOUT_MS } from '../../database/sql/bulk-transaction.js';
import { quoteAlways } from '../../database/sql/sql-literals.js';
import { errorMessage } from '../../errors/causes.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { sqliteReason } from '../../operations/import/sqlite-reason.js';
import type { Row } from './catalog.js';
import type { ColumnMetadata, EntityTable } from './entity-tables.js';
import type { ServerType } from './server.js';

export interface Transfer {
  /** Has the application's entities, and is not connected. */
  readonly application: DataSource;
  /** The application's own setting. */
  readonly portedFrom: ServerType | undefined;
  /** A connection to PostgreSQL or MySQL. */
  readonly server: QueryRunner;
  /** The offset of the server's times without a zone, such as `+00:00`. By default, they are local times. */
  readonly timeOffset: string | undefined;
  readonly member: MicroclusterClient;
  readonly engine: SqlEngine['name'];
  /** The path for a temporary SQLite database. */
  readonly file: string;
  readonly tables: readonly EntityTable[];
  readonly reporter: Reporter;
}

export interface Reporter {
  /** Prints a list under a heading, unless the list is empty. */
  list(heading: string, items: readonly string[]): void;
  progress(step: string, done: number, total: number): void;
  /** Announces that the changes may be committed from now on, even if this process is killed. */
  mayCommit(): Promise<void>;
}

export interface CopiedTable {
  readonly name: string;
  readonly rows: number;
}

/** The columns of a table that are copied, in the order of the values in a {@link Row}. */
export interface Selection {
  readonly name: string;
  readonly columns: readonly ColumnMetadata[];
}

export function selectSql({ name, columns }: Selection): string {
  const cells = columns.map(({ databaseName, type }, at) => {
    const cell = quoteAlways(databaseName);
    // Convert `jsonb` to text, because TypeORM's SQLite drivers store it as a blob.
    const text = `iif(typeof(${cell}) = 'blob', json(${cell}), ${cell})`;
    return `${type === 'jsonb' ? text : cell} AS c${at}`;
  });
  return `SELECT ${cells.join(', ')} FROM ${quoteAlways(name)}`;
}

export const FILE_LIMITS = { deadlineMs: BULK_STATEMENT_TIMEOUT_MS };
export const BATCH_ROWS = 500;
export const BATCH_BYTES = 1024 * 1024;

export function bytesOf(row: Row): number {
  return row.reduce<number>(
    (sum, value) => sum + (typeof value === 'string' || Buffer.isBuffer(value) ? value.length : 8),
    0,
  );
}

export async function* inBatches(
  rows: AsyncIterable<Row>,
  maxRows: number = BATCH_ROWS,
): AsyncGenerator<Row[]> {
  let batch: Row[] = [];
  let bytes = 0;
  for await (const row of rows) {
    bytes += bytesOf(row);
    if (batch.push(row) < maxRows && bytes < BATCH_BYTES) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

/**
 * Runs `work` in a savepoint.
 *
 * @returns the message of its error, after the rollback
 * @throws its error if the transaction cannot continue
 */
export async function attempt(
  connection: { query(sql: string): Promise<unknown> },
  work: () => Promise<unknown>,
): Promise<string | undefined> {
  let failure: string | undefined;
  await connection.query('SAVEPOINT attempt');
  try {
    await work();
  } catch (error) {
    await connection.query('ROLLBACK TO attempt').catch(() => Promise.reject(error));
    failure = isDqliteError(error) ? sqliteReason(error) : errorMessage(error);
  }
  await connection.query('RELEASE attempt');
  return failure;
}

/** Inserts a batch. If that fails, it inserts the rows one by one, and returns the first that is rejected. */
export async function insertBatch<T>(
  connection: Parameters<typeof attempt>[0],
  rows: readonly T[],
  insert: (rows: readonly T[]) => Promise<unknown>,
): Promise<{ position: number; reason: string } | undefined> {
  if ((await attempt(connection, () => insert(rows))) === undefined) return undefined;
  for (const [position, row] of rows.entries()) {
    const reason = await attempt(connection, () => insert([row]));
    if (reason !== undefined) return { position, reason };
  }
  return undefined;
}

/** Converts each value that is not NULL. An error names the column and the row. */
export function convertRow<T>(
  selection: Selection,
  row: Row,
  converters: readonly ((value: unknown) => T)[],
): (T | null)[] {
  return converters.map((convert, at) => {
    try {
      return row[at] === null ? null : convert(row[at]);
    } catch (error) {
      throw rowError(selection, row, errorMessage(error), at);
    }
  });
}

/** @param position of the value that was rejected, if it is known */
export function rowError(
  { name, columns }: Selection,
  row: Row,
  reason: string,
  position: number = -1,
): InvalidValueError {
  const key = columns.flatMap(({ isPrimary, databaseName }, at) => {
    const value = row[at];
    const text = Buffer.isBuffer(value) ? `0x${value.toString('hex')}` : String(value);
    return isPrimary ? [`${databaseName} = ${text}`] : [];
  });
  const column = columns[position];
  const subject = column ? `${name}.${column.databaseName} in the row` : `the row of ${name}`;
  return new InvalidValueError(
    `Cannot copy ${subject} with ${key.join(', ') || 'no key'}: ${reason}. Correct the row, or change the column's definition.`,
  );
}

export function requireRowCount(table: string, expected: number, found: number): void {
  if (found === expected) return;
  throw new InvalidValueError(
    `The table ${table} has ${expected} rows, but its copy would have ${found}. Check the conflict clauses and rules of the target table.`,
  );
}

/** By default, the drivers read and write such columns in the time zone of the process. */
export function reportTimeZone({ reporter, timeOffset }: Transfer, types: readonly string[]): void {
  if (!types.some((type) => /^(?:timestamp|datetime)(?!.* with time zone)/.test(type))) return;
  reporter.list('Time zone of timestamps without a zone (set TZ as for the application)', [
    timeOffset
      ? `UTC${timeOffset}, from the URL`
      : new Intl.DateTimeFormat().resolvedOptions().timeZone,
  ]);
}
