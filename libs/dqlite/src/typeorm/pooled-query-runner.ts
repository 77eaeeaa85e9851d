/** TypeORM's abstract SQLite query runner: single statements on any connection, everything else on one of its own. */
import {
  NamedPlaceholdersNotSupportedError,
  type ObjectLiteral,
  QueryFailedError,
  QueryResult,
  QueryRunnerAlreadyReleasedError,
  type ReplicationMode,
  TransactionNotStartedError,
} from 'typeorm';
import type { IsolationLevel } from 'typeorm/driver/types/IsolationLevel.js';
import { validateIsolationLevel } from 'typeorm/driver/validate-isolation-level.js';
import type { Broadcaster } from 'typeorm/subscriber/Broadcaster.js';
import type { SqlStatement } from '../client/sequence.js';
import { classify, type Statement } from '../client/statement.js';
import { DqliteError, isDqliteError } from '../errors/index.js';
import type {
  SqlCallOptions,
  SqlConnection,
  SqlResult,
  SqlRow,
  TransactionMode,
} from '../engine/engine.js';
import { cacheable } from './bigint-json.js';
import { GuestWork } from './guest-work.js';
import { ImpatientConnection } from './impatient-connection.js';
import { failed, observed } from './observed.js';
import type { PooledDriver } from './pooled-driver.js';
import { currentOptions } from './query-options.js';
import type { BuiltQuery, FollowedResult } from './read-back.js';
import { RowStream } from './row-stream.js';
import { columnProbe } from './schema-probes.js';
import { SchemaQueryRunner } from './schema-query-runner.js';
import { surroundingBroadcaster } from './surrounding-transaction.js';
import { toSqlParameters } from './parameters.js';
import { sentText } from './shown-texts.js';
import { withShortChains } from './short-chains.js';

/** Rebuilding a large table takes longer than a query may; used when nobody set a deadline, milliseconds. */
const MIGRATION_DEADLINE_MS = 600_000;
const NO_LIMITS: SqlCallOptions = {};
const SQLITE_AUTH = 23;

/** A transaction that others take part in. */
export interface SharedTransaction {
  readonly connection: SqlConnection;
  /** How deep it is nested. */
  readonly depth: number;
  readonly guests: GuestWork;
  isOver(): boolean;
}

export class PooledQueryRunner extends SchemaQueryRunner {
  declare driver: PooledDriver;
  /** Whether it is released after one statement, so that nobody would find what that leaves on the connection. */
  servesOne = false;
  /** The connection of this runner's transaction, or of a user who asked for one. */
  protected own: SqlConnection | undefined;
  /** Whether that connection outlives the transaction: somebody asked for it, or changed its settings. */
  private keepsOwn = false;
  private acquiring: Promise<SqlConnection> | undefined;
  private migrating = false;
  /** Whether COMMIT or ROLLBACK is under way: what comes behind it would commit by itself. */
  private isEnding = false;
  /** Tells the transaction of this runner from those before and after it. */
  private transaction = Symbol('none');
  protected guests = new GuestWork();

  constructor(driver: PooledDriver, mode: ReplicationMode) {
    super();
    this.driver = driver;
    this.dataSource = driver.dataSource;
    this.broadcaster = surroundingBroadcaster(this);
    this.mode = mode;
  }

  /**
   * What somebody else needs to take part in the transaction of this runner: its connection, and how to tell that it is
   * over. Undefined when no transaction is open that others could take part in.
   */
  share(): SharedTransaction | undefined {
    const { own, transaction, guests } = this;
    const isBegun = this.isTransactionActive && this.transactionDepth > 0;
    if (!own || !isBegun || this.isOver || this.mode === 'slave') return undefined;
    const isOver = (): boolean =>
      this.isOver || !this.isTransactionActive || this.transaction !== transaction;
    return { connection: own, depth: this.transactionDepth, guests, isOver };
  }

  /** Takes a connection for this runner alone, until it is released. */
  override async connect(): Promise<SqlConnection> {
    this.refuseReleased();
    this.keepsOwn = true;
    return this.ownConnection(false);
  }

  /** Gives the connection back; an open transaction is rolled back. Idempotent. */
  override async release(): Promise<void> {
    if (this.isReleased) return;
    this.isReleased = true;
    this.isTransactionActive = false;
    await super.release();
    const own = this.own ?? (await this.acquiring?.catch(() => undefined));
    this.own = undefined;
    await own?.release();
  }

  override query(
    sql: string,
    parameters: unknown[] | ObjectLiteral | undefined,
    useStructuredResult: true,
    following?: readonly BuiltQuery[],
  ): Promise<FollowedResult>;
  override query(
    sql: string,
    parameters?: unknown[] | ObjectLiteral,
    useStructuredResult?: boolean,
  ): Promise<unknown>;
  /**
   * @param following statements that run directly after a write, in the same transaction
   * @throws QueryFailedError with the `DqliteError` as its `driverError`; `DqliteError` `NOT_OPEN` before the database is open
   */
  override async query(
    sql: string,
    parameters: unknown[] | ObjectLiteral = [],
    useStructuredResult = false,
    following?: readonly BuiltQuery[],
  ): Promise<unknown> {
    this.refuseReleased();
    if (!Array.isArray(parameters)) throw new NamedPlaceholdersNotSupportedError();
    void this.driver.engine;
    const values: unknown[] = parameters;
    const result = await observed(this, sql, values, () => this.execute(sql, values, following));
    return useStructuredResult ? result : result.raw;
  }

  override async stream(
    sql: string,
    parameters: unknown[] = [],
    onEnd?: () => unknown,
    onError?: (error: Error) => unknown,
  ): Promise<RowStream> {
    this.refuseReleased();
    const executor = this.own ?? this.driver.engine;
    this.dataSource.logger.logQuery(sql, parameters, this);
    const rows = this.failing(sql, parameters, () => {
      this.refuseEnding();
      const sent = toSent(sql, parameters);
      return executor.stream(sent.sql, sent.parameters, this.readOptions());
    });
    return new RowStream(rows, async (error) => {
      await (error ? onError?.(error) : onEnd?.());
    });
  }

  /** Immediate, unless the runner only reads; within a transaction, a savepoint. */
  override async startTransaction(isolationLevel?: IsolationLevel): Promise<void> {
    this.refuseReleased();
    const isolation = isolationLevel ?? this.dataSource.options.isolationLevel;
    validateIsolationLevel(this.driver.supportedIsolationLevels, isolation);
    // As in TypeORM, whose subscribers see it from the beginning.
    this.isTransactionActive = true;
    try {
      await this.broadcast('BeforeTransactionStart');
      if (this.transactionDepth === 0) {
        await this.query(
          this.mode === 'slave' ? 'BEGIN DEFERRED TRANSACTION' : 'BEGIN TRANSACTION',
        );
        if (isolation === 'READ UNCOMMITTED') await this.noteReadUncommitted();
      } else {
        await this.query(`SAVEPOINT typeorm_${this.transactionDepth}`);
        this.transactionDepth += 1;
      }
    } catch (error) {
      this.isTransactionActive = this.transactionDepth > 0;
      throw error;
    }
    await this.broadcast('AfterTransactionStart');
  }

  /** The pragma has no effect on connections that share no cache, but it can be read. Unpatched libdqlite 1.18.7 denies it. */
  private async noteReadUncommitted(): Promise<void> {
    try {
      await this.query('PRAGMA read_uncommitted = true');
    } catch (error) {
      const cause = error instanceof QueryFailedError ? error.driverError : undefined;
      if (!isDqliteError(cause, 'SQL') || cause.sqliteCode !== SQLITE_AUTH) throw error;
    }
  }

  override async commitTransaction(): Promise<void> {
    if (!this.isTransactionActive) throw new TransactionNotStartedError();
    await this.broadcast('BeforeTransactionCommit');
    if (this.transactionDepth > 1) {
      await this.query(`RELEASE SAVEPOINT typeorm_${this.transactionDepth - 1}`);
      this.transactionDepth -= 1;
    } else {
      await this.query('COMMIT');
    }
    await this.broadcast('AfterTransactionCommit');
  }

  override async rollbackTransaction(): Promise<void> {
    if (!this.isTransactionActive) throw new TransactionNotStartedError();
    await this.broadcast('BeforeTransactionRollback');
    if (this.transactionDepth > 1) {
      this.transactionDepth -= 1;
      await this.query(`ROLLBACK TO SAVEPOINT typeorm_${this.transactionDepth}`);
    } else {
      await this.query('ROLLBACK');
    }
    await this.broadcast('AfterTransactionRollback');
  }

  /** Foreign keys off, so that rebuilding a table deletes nothing that refers to it. Without effect within a transaction. */
  override async beforeMigration(): Promise<void> {
    this.migrating = true;
    if (!this.isTransactionActive) await this.query('PRAGMA foreign_keys = OFF');
  }

  override async afterMigration(): Promise<void> {
    if (!this.isTransactionActive) await this.query('PRAGMA foreign_keys = ON');
    this.migrating = false;
  }

  private async execute(
    given: string,
    values: readonly unknown[],
    following?: readonly BuiltQuery[],
  ): Promise<QueryResult> {
    const { sql, parameters } = toSent(given, values);
    const statement = classify(sql);
    if (this.servesOne && !this.isTransactionActive && belongsToConnection(statement)) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: statement.sql,
        reason:
          'the next call may have another connection; use transaction(), or a query runner for all of them',
      });
    }
    const probe = columnProbe(sql);
    if (probe !== undefined) await this.run(classify(probe), probe, []);
    switch (statement.kind) {
      case 'begin':
        await this.beginNow(
          statement.beginMode === 'deferred' && /deferred/i.test(sql) ? 'deferred' : 'immediate',
        );
        return new QueryResult();
      case 'commit':
        this.requireTransaction('COMMIT');
        await this.commitNow();
        return new QueryResult();
      case 'rollback':
        this.requireTransaction('ROLLBACK');
        await this.rollbackNow();
        return new QueryResult();
      default:
        if (following) return this.runFollowed(statement, { sql, parameters }, following);
        return this.toQueryResult(statement, await this.run(statement, sql, parameters));
    }
  }

  private async runFollowed(
    statement: Statement,
    { sql, parameters }: SqlStatement,
    following: readonly BuiltQuery[],
  ): Promise<FollowedResult> {
    for (const query of following) this.dataSource.logger.logQuery(...query, this);
    const followedBy = following.map((query) => toSent(...query));
    const result = await this.run(statement, sql, parameters, followedBy);
    const others = result.following?.map((next, at) =>
      this.toQueryResult(classify(followedBy[at]?.sql ?? ''), next),
    );
    return Object.assign(this.toQueryResult(statement, result), others && { following: others });
  }

  protected async run(
    statement: Statement,
    sql: string,
    parameters: SqlStatement['parameters'],
    followedBy?: readonly SqlStatement[],
  ): Promise<SqlResult> {
    this.refuseEnding();
    if (this.isTransactionActive && this.mode === 'slave' && statement.writes) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'A writing statement',
        reason: 'the transaction was begun for reading only',
      });
    }
    if (!this.isTransactionActive && statement.kind === 'savepoint') {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'A savepoint outside of a transaction',
        reason: 'it would begin one that may have to be repeated; begin a transaction first',
      });
    }
    if (!this.own && statement.taints) this.keepsOwn = true;
    const executor = this.keepsOwn
      ? await this.ownConnection(false)
      : (this.own ?? this.driver.engine);
    const options = this.readOptions();
    if (followedBy) return executor.run(sql, parameters, { ...options, followedBy });
    if (!isAboutSchema(statement)) return executor.run(sql, parameters, options);
    const connection = this.own ?? (await this.driver.engine.acquire(options));
    try {
      // SQLite answers such a statement from the schema that the connection remembers, and any other makes it look.
      await connection.run(ANY_READ, [], options);
      return await connection.run(sql, parameters, options);
    } finally {
      if (connection !== this.own) await connection.release();
    }
  }

  private toQueryResult(statement: Statement, result: SqlResult): QueryResult {
    const structured = new QueryResult<SqlRow>();
    if (statement.useQuery) {
      structured.records = toRecords(result);
      structured.raw = structured.records;
      if (statement.returning) structured.affected = result.rowsAffected;
    } else if (statement.kind === 'write') {
      structured.affected = result.rowsAffected;
      structured.raw = INSERTS.test(statement.sql) ? result.lastInsertId : result.rowsAffected;
    }
    return structured;
  }

  protected async beginNow(mode: TransactionMode): Promise<void> {
    this.refuseEnding();
    const own = await this.ownConnection(mode === 'immediate');
    try {
      await own.begin(mode, this.limits());
    } catch (error) {
      if (this.transactionDepth === 0) await this.letGo();
      throw error;
    }
    this.transaction = Symbol('transaction');
    this.isTransactionActive = true;
    this.transactionDepth = 1;
  }

  protected async commitNow(): Promise<void> {
    if (!this.guests.isOver) await this.guests.settle();
    await this.ending(async () => {
      await this.own?.commit(this.limits());
      this.isTransactionActive = false;
      this.transactionDepth = 0;
      await this.letGo();
    });
  }

  /** Without limits: what was cancelled must be rolled back all the same. */
  protected async rollbackNow(): Promise<void> {
    if (!this.guests.isOver) await this.guests.settle();
    this.isTransactionActive = false;
    this.transactionDepth = 0;
    await this.ending(async () => {
      try {
        await this.own?.rollback(NO_LIMITS);
      } finally {
        await this.letGo();
      }
    });
  }

  /** Refuses statements that come meanwhile; those given before are sent before COMMIT or ROLLBACK, or not at all. */
  private async ending(end: () => Promise<void>): Promise<void> {
    this.isEnding = true;
    try {
      await end();
    } finally {
      this.isEnding = false;
    }
  }

  /** After a transaction: whoever waits for the connection, or for the right to write, gets it. */
  private async letGo(): Promise<void> {
    if (this.keepsOwn) return;
    const { own } = this;
    this.own = undefined;
    await own?.release();
  }

  /** This runner's own connection, acquired once. */
  private async ownConnection(write: boolean): Promise<SqlConnection> {
    if (this.own) return this.own;
    this.acquiring ??= this.acquire(write);
    try {
      this.own = await this.acquiring;
      return this.own;
    } finally {
      this.acquiring = undefined;
    }
  }

  private async acquire(write: boolean): Promise<SqlConnection> {
    const connection = await this.driver.engine.acquire({ ...this.limits(), write });
    return this.mode === 'slave' ? connection : new ImpatientConnection(connection);
  }

  private limits(): SqlCallOptions {
    const limits = currentOptions();
    return this.migrating && limits.deadlineMs === undefined
      ? { ...limits, deadlineMs: MIGRATION_DEADLINE_MS }
      : limits;
  }

  /** TypeORM and its users expect what SQLite has. */
  private readOptions(): SqlCallOptions {
    return { ...this.limits(), asStored: true };
  }

  private async *failing(
    sql: string,
    parameters: unknown[],
    open: () => AsyncIterable<SqlRow>,
  ): AsyncGenerator<SqlRow, void, undefined> {
    try {
      yield* open();
    } catch (thrown) {
      throw failed(this, sql, parameters, thrown);
    }
  }

  private async broadcast(event: TransactionEvent): Promise<void> {
    if (this.dataSource.subscribers.length > 0) await this.broadcaster.broadcast(event);
  }

  /** Whether the transaction is ending. */
  protected get isOver(): boolean {
    return this.isEnding;
  }

  private refuseEnding(): void {
    if (this.isOver) throw new DqliteError('TRANSACTION_ENDED', { address: 'the database' });
  }

  private requireTransaction(statement: string): void {
    if (this.isTransactionActive) return;
    const reason = 'no transaction is open on this query runner';
    throw new DqliteError('STATEMENT_REFUSED', { statement, reason });
  }

  private refuseReleased(): void {
    if (this.isReleased) throw new QueryRunnerAlreadyReleasedError();
  }
}

type TransactionEvent = Extract<
  Parameters<Broadcaster['broadcast']>[0],
  `${'Before' | 'After'}Transaction${string}`
>;

/** What the engine gets for a statement of TypeORM. */
function toSent(sql: string, values: readonly unknown[]): SqlStatement {
  const text = sentText(sql, values);
  return { sql: withShortChains(text.sql), parameters: toSqlParameters(text.values) };
}

const ANY_READ = 'SELECT 1 FROM sqlite_master LIMIT 1';

/** Whether it changes the schema, or asks for it by a pragma. */
function isAboutSchema({ kind, useQuery }: Statement): boolean {
  return kind === 'ddl' || (kind === 'pragma' && useQuery);
}

/** Whether it begins or ends a transaction, changes settings, or makes a temporary table. */
function belongsToConnection({ kind, taints, sql }: Statement): boolean {
  if (kind === 'begin' || kind === 'commit' || kind === 'rollback') return true;
  return taints && !ALWAYS_ON.test(sql);
}

const ALWAYS_ON = /^pragma\s+foreign_keys\s*=\s*(?:on|yes|true|1)$/i;

const INSERTS = /^(?:insert|replace|with\b.*\b(?:insert|replace)\s+into)\b/is;

function toRecords({ columns, rows }: SqlResult): SqlRow[] {
  let hasBigints = false;
  const records = rows.map((row) => {
    const record: SqlRow = {};
    for (let i = 0; i < columns.length; i += 1) {
      const value = row[i] ?? null;
      hasBigints ||= typeof value === 'bigint';
      record[columns[i] ?? ''] = value;
    }
    return record;
  });
  return hasBigints ? cacheable(records) : records;
}
