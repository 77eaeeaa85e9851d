/**
 * Accesses a SQLite file through the libsqlite3 that libdqlite uses, so that it accepts every schema that dqlite
 * accepts.
 */
import { addAbortHandler, removeAbortHandler } from '../abort-handlers.js';
import { DqliteError } from '../errors/index.js';
import { performance } from '../timers.js';
import {
  bindValue,
  columnValue,
  SQLITE,
  sqliteLibrary,
  type FileParameter,
  type FileValue,
  type Pointer,
  type Sqlite,
} from './sqlite-library.js';

/** How long to read rows synchronously before yielding to the event loop. */
const TIME_SLICE_MS = 4;
/** Only statements with parameters are cached, because they are the ones that recur. */
const MAX_CACHED_STATEMENTS = 16;

export interface SqliteFileOptions {
  readonly signal?: AbortSignal;
}

/** The result of one statement. */
export interface SqliteFileResult {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly FileValue[])[];
  readonly rowsAffected: number;
}

/**
 * One connection, which runs one statement at a time. Long operations run on a worker thread.
 *
 * @example
 * const file = SqliteFile.open('/srv/copy.db', 'write');
 * await file.run('CREATE TABLE items (name TEXT)');
 * await file.release();
 */
export class SqliteFile {
  /** The recommended number of parameters per bulk statement. More is not faster. */
  readonly usualParameters = 4000;
  readonly #file: string;
  readonly #sqlite: Sqlite;
  #database: Pointer;
  /** Idle prepared statements by SQL, the least recently used first. */
  readonly #cache = new Map<string, Pointer>();

  private constructor(file: string, sqlite: Sqlite, database: Pointer) {
    this.#file = file;
    this.#sqlite = sqlite;
    this.#database = database;
  }

  /** @throws DqliteError `LIBSQLITE3_MISSING`; `SQL` when the file cannot be opened */
  static open(file: string, mode: 'read' | 'write'): SqliteFile {
    const sqlite = sqliteLibrary();
    const out = new BigUint64Array(1);
    const flags = mode === 'read' ? SQLITE.READ_ONLY : SQLITE.READ_WRITE_CREATE;
    const code = sqlite.open(file, out, flags, null);
    const opened = new SqliteFile(file, sqlite, out[0] ?? 0n);
    if (code === 0) return opened;
    const error = opened.#failure(code);
    sqlite.close(opened.#database);
    throw error;
  }

  /** @throws DqliteError `SQL`, or the signal's reason */
  async run(
    sql: string,
    parameters: readonly FileParameter[] = [],
    options: SqliteFileOptions = {},
  ): Promise<SqliteFileResult> {
    const columns: string[] = [];
    const rows: FileValue[][] = [];
    for await (const row of this.#rows(sql, parameters, options, columns)) rows.push(row);
    return { columns, rows, rowsAffected: this.#sqlite.changes(this.#database) };
  }

  /** Yields the rows one at a time. */
  async *stream(
    sql: string,
    parameters: readonly FileParameter[] = [],
    options: SqliteFileOptions = {},
  ): AsyncGenerator<Record<string, FileValue>, void, undefined> {
    const columns: string[] = [];
    for await (const row of this.#rows(sql, parameters, options, columns)) {
      yield Object.fromEntries(columns.map((name, at) => [name, row[at] ?? null]));
    }
  }

  async begin(mode: 'immediate' | 'deferred', options?: SqliteFileOptions): Promise<void> {
    await this.run(`BEGIN ${mode}`, [], options);
  }

  async commit(options?: SqliteFileOptions): Promise<void> {
    await this.run('COMMIT', [], options);
  }

  async rollback(options?: SqliteFileOptions): Promise<void> {
    await this.run('ROLLBACK', [], options);
  }

  /** Closes the file and rolls back uncommitted changes. Idempotent. */
  release(): Promise<void> {
    const database = this.#database;
    this.#database = 0n;
    for (const statement of this.#cache.values()) this.#sqlite.finalize(statement);
    this.#cache.clear();
    if (database !== 0n) this.#sqlite.close(database);
    return Promise.resolve();
  }

  /** @param columns receives the names of the columns before the first row */
  async *#rows(
    sql: string,
    parameters: readonly FileParameter[],
    { signal }: SqliteFileOptions,
    columns: string[],
  ): AsyncGenerator<FileValue[], void, undefined> {
    const sqlite = this.#sqlite;
    signal?.throwIfAborted();
    if (this.#database === 0n) throw new DqliteError('CLOSED', { what: this.#file });
    const interrupt = () => {
      sqlite.interrupt(this.#database);
    };
    addAbortHandler(signal, interrupt);
    let statement = 0n;
    try {
      statement = await this.#prepare(sql, signal);
      // SQL that consists only of a comment yields no statement.
      if (statement === 0n) return;
      let index = 0;
      for (const value of parameters) {
        index += 1;
        const code = bindValue(sqlite, statement, index, value);
        if (code !== 0) this.#check(code, signal);
      }
      const count = sqlite.columnCount(statement);
      const numbers = Array.from({ length: count }, (_, column) => column);
      columns.push(...numbers.map((column) => sqlite.columnName(statement, column)));
      let code = await sqlite.stepAsync(statement);
      let since = performance.now();
      while (code === SQLITE.ROW) {
        yield numbers.map((column) => columnValue(sqlite, statement, column));
        if (performance.now() - since < TIME_SLICE_MS) {
          code = sqlite.step(statement);
        } else {
          code = await sqlite.stepAsync(statement);
          since = performance.now();
        }
      }
      if (code !== SQLITE.DONE) this.#check(code, signal);
    } finally {
      removeAbortHandler(signal, interrupt);
      if (statement !== 0n) this.#cacheOrFinalize(sql, statement, parameters.length > 0);
    }
  }

  async #prepare(sql: string, signal: AbortSignal | undefined): Promise<Pointer> {
    const cached = this.#cache.get(sql);
    if (cached !== undefined) {
      this.#cache.delete(sql);
      return cached;
    }
    const out = new BigUint64Array(1);
    const text = Buffer.from(sql);
    this.#check(await this.#sqlite.prepare(this.#database, text, text.length, out, null), signal);
    return out[0] ?? 0n;
  }

  #cacheOrFinalize(sql: string, statement: Pointer, isCacheable: boolean): void {
    const sqlite = this.#sqlite;
    if (!isCacheable || this.#database === 0n || this.#cache.has(sql)) {
      sqlite.finalize(statement);
      return;
    }
    sqlite.reset(statement);
    sqlite.clearBindings(statement);
    this.#cache.set(sql, statement);
    for (const [text, oldest] of this.#cache) {
      if (this.#cache.size <= MAX_CACHED_STATEMENTS) break;
      this.#cache.delete(text);
      sqlite.finalize(oldest);
    }
  }

  #check(code: number, signal: AbortSignal | undefined): void {
    if (code === 0) return;
    signal?.throwIfAborted();
    throw this.#failure(code);
  }

  #failure(code: number): DqliteError {
    const reason = this.#sqlite.errorMessage(this.#database);
    const details = { sqliteCode: code, serverMessage: reason };
    return new DqliteError('SQL', { address: this.#file, reason }, details);
  }
}
