/** One open sqlite3 database handle. It runs one statement at a time, and interrupts it on a timeout or an abort. */
import { outcomeUnknown } from '../../client/connection/server-failure.js';
import { Deadline } from '../../client/deadline.js';
import { withWrittenNames, writtenName } from '../../sql/quoted-names.js';
import type { Statement } from '../../sql/statement.js';
import { DqliteError } from '../../errors/index.js';
import { clearInterval, setInterval } from '../../timers.js';
import type { SqlCallOptions, SqlResult, SqlRow } from '../engine.js';
import { checkStreamed } from '../run-options.js';
import { BoundStatement } from '../../sql/rewrites/bound-statement.js';
import { rewriteToSend } from '../../sql/rewrites/rewrites.js';
import type {
  Sqlite3Binding,
  Sqlite3Database,
  Sqlite3Error,
  Sqlite3Row,
  Sqlite3RunResult,
} from './binding.js';
import {
  mayBeRounded,
  returningExactIntegers,
  toExactRow,
  withExactIntegers,
} from './exact-integers.js';
import { addedRowId, readLastRow } from './inserted-ids.js';
import { fromSqlite3Error, isInterrupted } from './sqlite-errors.js';

/** How long another process may lock the file before a statement fails with BUSY. */
const BUSY_TIMEOUT_MS = 5_000;
/** An interrupt affects only a statement that has started, so it is repeated until the statement ends. */
const INTERRUPT_EVERY_MS = 2;

type Finish<T> = (error: Sqlite3Error | null, value?: T) => void;

/** Concurrent statements are queued. */
export class SqliteHandle {
  private last: Promise<unknown> = Promise.resolve();
  /** Whether new statements are rejected. */
  private aborted = false;
  /** The last rowid, unless a statement may have changed it without reporting it. */
  private lastId: number | undefined;

  private constructor(
    private readonly db: Sqlite3Database,
    private readonly file: string,
    /** Default timeout of a call, in milliseconds. */
    readonly deadlineMs: number,
  ) {}

  /** Opens or creates the file, in WAL mode and with foreign keys enabled. */
  static async open(
    binding: Sqlite3Binding,
    file: string,
    deadlineMs: number,
  ): Promise<SqliteHandle> {
    const db = await new Promise<Sqlite3Database>((resolve, reject) => {
      const opened = new binding.Database(file, (error) => {
        if (error) reject(fromSqlite3Error(error, file));
        else resolve(opened);
      });
    });
    const handle = new SqliteHandle(db, file, deadlineMs);
    try {
      db.configure('busyTimeout', BUSY_TIMEOUT_MS);
      await handle.rows(new BoundStatement('PRAGMA journal_mode = WAL'), {});
      await handle.rows(new BoundStatement('PRAGMA foreign_keys = ON'), {});
      // Do not overwrite the pages that a delete frees, which some builds would write to the WAL.
      await handle.rows(new BoundStatement('PRAGMA secure_delete = FAST'), {});
    } catch (error) {
      await handle.close();
      throw error;
    }
    return handle;
  }

  async run(given: BoundStatement, options: SqlCallOptions = {}): Promise<SqlResult> {
    const { kind, returning } = given.parsed;
    const statement = rewriteToSend(given, 'sqlite', options);
    if (kind === 'write' && !returning) return this.write(statement, given.parsed, options);
    if (returning || kind === 'ddl') this.lastId = undefined;
    const rows = returning
      ? await this.returningRows(statement, options)
      : await this.exactRows(statement, kind === 'read', options);
    const columns = Object.keys(rows[0] ?? {});
    return withWrittenNames(given.parsed, {
      columns,
      rows: rows.map((row) => columns.map((name) => row[name] ?? null)),
      rowsAffected: returning ? rows.length : 0,
      lastInsertId: 0,
    });
  }

  /** The rows of a query, fetched one at a time. */
  async *stream(
    given: BoundStatement,
    options: SqlCallOptions = {},
  ): AsyncGenerator<SqlRow, void, undefined> {
    checkStreamed(given.parsed);
    const statement = rewriteToSend(given, 'sqlite', options);
    const columns = await this.columnsOf(statement, options);
    if (columns.length === 0) return;
    const exact = statement.with(withExactIntegers(statement.sql, columns));
    const names = columns.map((name) => writtenName(given.parsed, name));
    for await (const row of this.steps(exact, options)) yield toExactRow(row, columns, names);
  }

  /** Waits for the running statement, then closes. Never rejects. */
  async close(): Promise<void> {
    await this.last;
    await new Promise<void>((resolve) => this.db.close(() => resolve()));
  }

  /** Aborts the running statement and all queued ones. Only {@link close} may be called afterwards. */
  async abort(): Promise<void> {
    this.aborted = true;
    this.db.interrupt();
    const interrupting = setInterval(() => this.db.interrupt(), INTERRUPT_EVERY_MS);
    await this.last;
    clearInterval(interrupting);
    // Run a statement to clear the interrupt, which would otherwise prevent the final checkpoint.
    await new Promise<void>((resolve) => this.db.all('SELECT 1', [], () => resolve()));
  }

  private async write(
    statement: BoundStatement,
    parsed: Statement,
    options: SqlCallOptions,
  ): Promise<SqlResult> {
    // Ignore the caller's timeout and signal, because the write may be committed when the query runs.
    const query = (sql: string): Promise<Sqlite3Row[]> => this.rows(new BoundStatement(sql), {});
    const row = parsed.insert === 'upsert' ? await readLastRow(parsed, query) : undefined;
    const before = { lastId: this.lastId, row };
    this.lastId = undefined;
    const result = await this.call<Sqlite3RunResult>(options, (finish) =>
      this.db.run(statement.sql, statement.parameters, function onRun(error) {
        finish(error, error ? undefined : { lastID: this.lastID, changes: this.changes });
      }),
    );
    this.lastId = result.lastID;
    try {
      const lastInsertId = await addedRowId(parsed, result, before, query);
      return { columns: [], rows: [], rowsAffected: result.changes, lastInsertId };
    } catch (error) {
      throw error instanceof Error ? outcomeUnknown(error, this.file) : error;
    }
  }

  private async exactRows(
    statement: BoundStatement,
    query: boolean,
    options: SqlCallOptions,
  ): Promise<readonly SqlRow[]> {
    const rows = await this.rows(statement, options);
    if (!query || !rows.some(mayBeRounded)) return rows;
    const columns = Object.keys(rows[0] ?? {});
    const exact = statement.with(withExactIntegers(statement.sql, columns));
    return (await this.rows(exact, options)).map((row) => toExactRow(row, columns));
  }

  /**
   * If sqlite3 may have rounded the result of a write, the write is rolled back and run again in a form that returns
   * exact digits.
   */
  private async returningRows(
    statement: BoundStatement,
    options: SqlCallOptions,
  ): Promise<readonly SqlRow[]> {
    await this.rows(new BoundStatement('SAVEPOINT microcluster_returning'), options);
    try {
      const rows = await this.rows(statement, options);
      const exact = rows.some(mayBeRounded)
        ? await this.rerunWithExactIntegers(statement, Object.keys(rows[0] ?? {}), options)
        : rows;
      await this.rows(new BoundStatement('RELEASE microcluster_returning'), options);
      return exact;
    } catch (error) {
      await this.rows(new BoundStatement('ROLLBACK TO microcluster_returning'), {}).catch(() => []);
      await this.rows(new BoundStatement('RELEASE microcluster_returning'), {}).catch(() => []);
      throw error;
    }
  }

  private async rerunWithExactIntegers(
    statement: BoundStatement,
    columns: readonly string[],
    options: SqlCallOptions,
  ): Promise<readonly SqlRow[]> {
    const sql = returningExactIntegers(statement.sql, columns);
    if (sql === undefined) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: statement.sql,
        reason:
          'sqlite3 rounds integers beyond 2^53 in a RETURNING clause; return their columns without an alias, or select them afterwards',
      });
    }
    await this.rows(new BoundStatement('ROLLBACK TO microcluster_returning'), options);
    const rows = await this.rows(statement.with(sql), options);
    return rows.map((row) => toExactRow(row, columns));
  }

  private rows(statement: BoundStatement, options: SqlCallOptions): Promise<Sqlite3Row[]> {
    return this.call<Sqlite3Row[]>(options, (finish) =>
      this.db.all(statement.sql, statement.parameters, finish),
    );
  }

  private async columnsOf(statement: BoundStatement, options: SqlCallOptions): Promise<string[]> {
    for await (const row of this.steps(statement, options)) return Object.keys(row);
    return [];
  }

  private async *steps(
    { sql, parameters }: BoundStatement,
    options: SqlCallOptions,
  ): AsyncGenerator<Sqlite3Row, void, undefined> {
    const prepared = await this.call<ReturnType<Sqlite3Database['prepare']>>(options, (finish) => {
      const opened = this.db.prepare(sql, parameters, (error) => finish(error, opened));
    });
    try {
      for (;;) {
        const row = await this.call<Sqlite3Row | null>(options, (finish) =>
          prepared.get((error, value) => finish(error, value ?? null)),
        );
        if (row === null) return;
        yield row;
      }
    } finally {
      await new Promise<void>((resolve) => prepared.finalize(() => resolve()));
    }
  }

  /** Queues one sqlite3 call. On a timeout or an abort, it interrupts the call and still waits for its outcome. */
  private call<T>(options: SqlCallOptions, start: (finish: Finish<T>) => void): Promise<T> {
    const deadline = new Deadline(options, this.deadlineMs);
    const result = this.last.then(() => this.callWithDeadline(deadline, start));
    this.last = result.catch(() => undefined);
    return result;
  }

  private callWithDeadline<T>(deadline: Deadline, start: (finish: Finish<T>) => void): Promise<T> {
    // Do not start a statement that would be interrupted immediately, because an interrupted write aborts its
    // transaction.
    deadline.check('A statement');
    if (this.aborted) throw new DqliteError('ABORTED', { what: 'A statement' });
    return new Promise<T>((resolve, reject) => {
      let deadlineError: DqliteError | undefined;
      let interrupting: NodeJS.Timeout | undefined;
      const disarm = deadline.onOver(() => {
        deadlineError = deadline.error('A statement');
        this.db.interrupt();
        interrupting = setInterval(() => this.db.interrupt(), INTERRUPT_EVERY_MS);
      });
      start((error, value) => {
        disarm();
        clearInterval(interrupting);
        if (!error && value !== undefined) resolve(value);
        else if (error && isInterrupted(error)) {
          reject(
            deadlineError ?? new DqliteError('ABORTED', { what: 'A statement' }, { cause: error }),
          );
        } else if (error) reject(fromSqlite3Error(error, this.file));
        else
          reject(new DqliteError('MISUSE', { what: 'sqlite3', reason: 'it returned no result' }));
      });
    });
  }
}
