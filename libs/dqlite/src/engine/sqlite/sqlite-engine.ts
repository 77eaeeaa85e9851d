/** The embedded engine: one SQLite file, through the npm package sqlite3, for a single process. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DEFAULT_DEADLINE_MS, Deadline } from '../../client/deadline.js';
import type { SqlBatchStatement } from '../../client/index.js';
import { PoolSlots } from '../../client/pool-slots.js';
import { NO_BACKLOG, PriorityLock } from '../../client/priority-lock.js';
import { classify } from '../../sql/statement.js';
import type { WriteLoad, Writer } from '../../client/write-load.js';
import { DqliteError } from '../../errors/index.js';
import { performance } from '../../timers.js';
import { copyParameters, type SqlParameter } from '../../values.js';
import type {
  SqlAcquireOptions,
  SqlBatchOptions,
  SqlCallOptions,
  SqlEngine,
  SqlEngineStats,
  SqlResult,
  SqlRow,
} from '../engine.js';
import { loadSqlite3 } from './binding.js';
import { SqliteConnection } from './sqlite-connection.js';
import { SqliteHandle } from './sqlite-handle.js';

export interface SqliteEngineOptions {
  /**
   * Path of the database file. The file and its folder are created if missing. `:memory:` uses a temporary file, which
   * is deleted on close.
   */
  readonly file: string;
  /** Maximum number of concurrent reads, of streams, and of leases. Writers use one additional connection. Default 4. */
  readonly poolSize?: number;
  /** Default timeout of a call, in milliseconds. Default 20,000. */
  readonly deadlineMs?: number;
}

/** The connections to an open database. */
class OpenDatabase {
  readonly writeLock = new PriorityLock('Waiting for other writers');
  readonly idle: SqliteHandle[] = [];
  readonly inUse = new Set<SqliteHandle>();
  /**
   * The connection for the holder of the write lock. It is not part of the pool, so a full pool never blocks a writer.
   */
  writer: SqliteHandle | undefined;
  /** All connections that are not closed yet. */
  private readonly handles = new Set<SqliteHandle>();
  /** Connections that are being opened. */
  private readonly opening = new Set<Promise<SqliteHandle>>();
  /** Settles when no connection is being closed. */
  private closing = Promise.resolve();
  private isClosed = false;

  /** @param temporary the folder to delete on close */
  constructor(
    readonly slots: PoolSlots,
    private readonly connect: () => Promise<SqliteHandle>,
    private readonly temporary: string | undefined,
  ) {}

  /** @throws DqliteError `ABORTED` when the database was closed in the meantime */
  openHandle(): Promise<SqliteHandle> {
    const opening = this.connect().then(async (handle) => {
      this.handles.add(handle);
      if (!this.isClosed) return handle;
      await this.closeHandle(handle);
      throw new DqliteError('ABORTED', { what: 'A statement' });
    });
    this.opening.add(opening);
    return opening.finally(() => this.opening.delete(opening));
  }

  /**
   * Closes connections one at a time. The last connection to close checkpoints the write-ahead log, and if two close
   * concurrently, neither does.
   */
  closeHandle(handle: SqliteHandle): Promise<void> {
    const close = async (): Promise<void> => {
      await handle.close();
      this.handles.delete(handle);
    };
    this.closing = this.closing.then(close);
    return this.closing;
  }

  async close(): Promise<void> {
    this.isClosed = true;
    const closed = new DqliteError('CLOSED', { what: 'The database' });
    this.slots.close(closed);
    this.writeLock.close(closed);
    await Promise.all([...this.inUse].map((handle) => handle.abort()));
    // Connections that are still opening see `isClosed` and close themselves.
    await Promise.allSettled(this.opening);
    await Promise.all([...this.handles].map((handle) => this.closeHandle(handle)));
    if (this.temporary) await rm(this.temporary, { recursive: true, force: true });
  }
}

export class SqliteEngine implements SqlEngine {
  readonly name = 'sqlite';
  private readonly file: string;
  private readonly poolSize: number;
  readonly deadlineMs: number;
  private opening: Promise<OpenDatabase> | undefined;
  private database: OpenDatabase | undefined;

  constructor({ file, poolSize = 4, deadlineMs = DEFAULT_DEADLINE_MS }: SqliteEngineOptions) {
    this.file = file;
    this.poolSize = poolSize;
    this.deadlineMs = deadlineMs;
  }

  /** @internal */
  readonly writeLoad = (): WriteLoad => ({
    backlog: this.database?.writeLock.backlog ?? NO_BACKLOG,
    leaderConfirmedAt: Infinity,
    leaderChangedAt: -Infinity,
    writers: () => writersOf(this.database?.writeLock.holder),
  });

  get isOpen(): boolean {
    return this.database !== undefined;
  }

  /** Only one process writes to the file, so the database is never busy and nothing is retried. */
  get stats(): SqlEngineStats {
    const { database } = this;
    return {
      poolSize: this.poolSize,
      idleConnections: database?.idle.length ?? 0,
      usedConnections: database?.inUse.size ?? 0,
      waitingForConnection: database?.slots.waiting ?? 0,
      connectionsHeldBy: PoolSlots.exhaustedBy([database?.slots]),
      waitingWriters: database?.writeLock.waiting ?? 0,
      retries: 0,
      busy: 0,
      unknownOutcomes: 0,
    };
  }

  async open(): Promise<void> {
    this.opening ??= this.openDatabase();
    try {
      this.database = await this.opening;
    } catch (error) {
      this.opening = undefined;
      throw error;
    }
  }

  async run(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options: SqlCallOptions = {},
  ): Promise<SqlResult> {
    const values = copyParameters(parameters);
    const { writes } = classify(sql);
    return this.withConnection(writes, options, (it) => it.run(sql, values, options));
  }

  async batch(
    statements: readonly SqlBatchStatement[],
    options: SqlBatchOptions = {},
  ): Promise<readonly SqlResult[]> {
    const writes = statements.some(({ sql }) => classify(sql).writes);
    const copies = statements.map((it) => ({ ...it, parameters: copyParameters(it.parameters) }));
    return this.withConnection(writes, options, (it) => it.batch(copies, options));
  }

  stream(
    sql: string,
    parameters: readonly SqlParameter[] = [],
    options: SqlCallOptions = {},
  ): AsyncGenerator<SqlRow, void, undefined> {
    return this.rowsOf(sql, copyParameters(parameters), options);
  }

  private async *rowsOf(
    sql: string,
    parameters: readonly SqlParameter[],
    options: SqlCallOptions,
  ): AsyncGenerator<SqlRow, void, undefined> {
    const connection = await this.acquire({ ...options, use: 'stream' });
    try {
      yield* connection.stream(sql, parameters, options);
    } finally {
      await connection.release();
    }
  }

  async acquire(options: SqlAcquireOptions = {}): Promise<SqliteConnection> {
    const database = this.opened();
    const { writeLock } = database;
    const isWriter = Boolean(options.write);
    const acquisition = new Deadline(options, this.deadlineMs);
    const lock = isWriter
      ? writeLock
      : database.slots.of(options.use ?? 'lease', acquisition, options.internal);
    await lock.acquire(acquisition);
    const acquiredAt = performance.now();
    try {
      const handle = isWriter
        ? (database.writer ??= await database.openHandle())
        : (database.idle.pop() ?? (await database.openHandle()));
      database.inUse.add(handle);
      return new SqliteConnection({
        handle,
        acquisition,
        writeLock,
        holdsWriteLock: isWriter,
        returnToPool: async (broken) => {
          database.inUse.delete(handle);
          if (broken) {
            if (isWriter) database.writer = undefined;
            await database.closeHandle(handle);
          } else if (!isWriter) database.idle.push(handle);
          if (isWriter) writeLock.charge(acquisition, performance.now() - acquiredAt);
          lock.release();
        },
      });
    } catch (error) {
      lock.release();
      throw error;
    }
  }

  async close(): Promise<void> {
    const database = this.database;
    this.database = undefined;
    this.opening = undefined;
    await database?.close();
  }

  private async withConnection<T>(
    write: boolean,
    options: SqlCallOptions,
    use: (connection: SqliteConnection) => Promise<T>,
  ): Promise<T> {
    const connection = await this.acquire({ ...options, write, use: 'statement' });
    try {
      return await use(connection);
    } finally {
      await connection.release();
    }
  }

  private async openDatabase(): Promise<OpenDatabase> {
    const binding = loadSqlite3();
    const temporary =
      this.file === ':memory:' ? await mkdtemp(join(tmpdir(), 'microcluster-sqlite-')) : undefined;
    const file = temporary ? join(temporary, 'database.sqlite') : this.file;
    const connect = (): Promise<SqliteHandle> => SqliteHandle.open(binding, file, this.deadlineMs);
    const database = new OpenDatabase(new PoolSlots(this.poolSize), connect, temporary);
    try {
      await mkdir(dirname(file), { recursive: true });
      database.writer = await database.openHandle();
    } catch (error) {
      await database.close();
      throw error;
    }
    return database;
  }

  private opened(): OpenDatabase {
    if (!this.database) throw new DqliteError('NOT_OPEN', { what: 'The database' });
    return this.database;
  }
}

function writersOf(holder: Deadline | undefined): Writer[] {
  if (holder === undefined) return [];
  const { label, hasPriority, startedAt: calledAt } = holder;
  return [{ label, hasPriority, calledAt, isWaiting: false }];
}
