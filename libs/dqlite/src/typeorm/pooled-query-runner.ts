/** The query runner. It runs single statements on any pooled connection, and everything else on a dedicated one. */
import { type ObjectLiteral, QueryResult } from 'typeorm';
import {
  atStatement,
  type BatchMode,
  EMPTY_RESULT,
  type SqlBatchStatement,
} from '../client/connection/sequence.js';
import { classify, type Statement } from '../sql/statement.js';
import { DqliteError, isDqliteError } from '../errors/index.js';
import type { SqlCallOptions, SqlExecutor, SqlResult, SqlRow } from '../engine/engine.js';
import { BoundStatement } from '../sql/rewrites/bound-statement.js';
import { copyParameters } from '../values.js';
import { errorAfterWrite } from './compat/autocommit.js';
import { cacheable } from './compat/bigint-json.js';
import { hasGeneralSubscriber } from './compat/listeners.js';
import { toQueryFailedError, runWithEvents } from './compat/query-events.js';
import { namedPlaceholdersError } from './compat/utilities.js';
import type { BuiltQuery, FollowedResult } from './writes/read-back.js';
import { consistencyOf, currentOptions } from './query-options.js';
import { RowStream } from './row-stream.js';
import { admitWrite, runAsStep } from './transactions/late-writes.js';
import type { TransactionLevel } from './transactions/transaction-level.js';
import type { Definitions } from './values/value-rules.js';
import { lockOptimisticCaller, outlivedTransaction } from './transactions/transaction-scope.js';
import { tracedEngine } from './traced-engine.js';
import { TransactionalQueryRunner } from './transactions/transactional-query-runner.js';
import { convertRows, copyValues, parameterizedSql } from './compat/display-sql.js';
import { toEngineStatement, withOrigins } from './query-path.js';

/** One statement of a batch. */
export interface BatchedQuery {
  /** The statement and those that complete its entities. Empty for an INSERT without rows. */
  readonly queries: readonly BuiltQuery[];
  readonly expectAffected: number | undefined;
}

/** A call of the engine. */
interface Call<T> {
  /** The statement that decides where the call may run. In a batch, it is the first write. */
  readonly statement: Statement;
  readonly isSingleRead: boolean;
  readonly send: (executor: SqlExecutor, options: SqlCallOptions) => Promise<T>;
}

/** Builds a call, again with the stored schema if it depends on that. */
type Bind<T> = (definitions?: Definitions) => T;

const NO_EFFECT = new BoundStatement('SELECT 1');

export class PooledQueryRunner extends TransactionalQueryRunner {
  /** Whether the runner is released after one statement, so that any state left on its connection would be lost. */
  isSingleUse = false;

  /** Defined on the runner of an optimistic transaction. */
  takeLock?(): Promise<unknown> | undefined;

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
   * @throws QueryFailedError with a `DqliteError` as its `driverError`, or the `DqliteError` `NOT_OPEN` before the
   * database is open
   */
  override async query(
    sql: string,
    parameters: unknown[] | ObjectLiteral = [],
    useStructuredResult = false,
    following?: readonly BuiltQuery[],
  ): Promise<unknown> {
    this.assertNotReleased();
    if (!Array.isArray(parameters)) throw namedPlaceholdersError();
    void this.driver.engine;
    // Copy the parameters of plain SQL, because the statement can wait for subscribers or for a lock.
    const isPlain = parameterizedSql(sql, parameters).values === parameters;
    const values: unknown[] = isPlain ? copyParameters(parameters) : parameters;
    let isExecuted = false;
    try {
      const result = await runAsStep(this.driver, () =>
        runWithEvents(this, sql, values, async () => {
          const executed = await this.execute(sql, values, following);
          isExecuted = true;
          return executed;
        }),
      );
      convertRows([[sql, values], ...(following ?? [])], result);
      return useStructuredResult ? result : result.raw;
    } catch (error) {
      const isCommitted = isExecuted && !this.isTransactionActive && classify(sql).writes;
      throw isCommitted ? errorAfterWrite(error, hasGeneralSubscriber(this.dataSource)) : error;
    }
  }

  /** @internal Runs the statements of `batch()`, which logs them, converts their rows and wraps their errors. */
  async queryBatch(statements: readonly BatchedQuery[]): Promise<FollowedResult[]> {
    return this.runBatch(
      statements,
      (definitions) => statements.map((it, index) => this.bindBatched(it, index, definitions)),
      statements.some(({ queries }) => queries.some((it) => this.needsDefinitions(...it))),
    );
  }

  /** @param bind returns the parts of each statement */
  private async runBatch(
    statements: readonly Pick<BatchedQuery, 'expectAffected'>[],
    bind: Bind<BoundStatement[][]>,
    needsDefinitions: boolean,
    mode?: BatchMode,
  ): Promise<FollowedResult[]> {
    const bound = bind();
    const results = await this.run(
      batchCall(bound, statements, mode),
      needsDefinitions && ((definitions) => batchCall(bind(definitions), statements, mode)),
    );
    let next = 0;
    return bound.map((parts) => {
      const [first = new QueryResult(), ...following] = parts.map(({ parsed }) =>
        this.toQueryResult(parsed, results[next++] ?? EMPTY_RESULT),
      );
      return following.length === 0 ? first : Object.assign(first, { following });
    });
  }

  private bindBatched(
    { queries }: BatchedQuery,
    index: number,
    definitions?: Definitions,
  ): BoundStatement[] {
    try {
      const parts = queries.map(([sql, values]) =>
        toEngineStatement([sql, values], this.dataSource, definitions),
      );
      return parts.length === 0 ? [NO_EFFECT] : parts;
    } catch (error) {
      throw atStatement(error, index);
    }
  }

  override async stream(
    sql: string,
    parameters: unknown[] = [],
    onEnd?: () => unknown,
    onError?: (error: Error) => unknown,
  ): Promise<RowStream> {
    this.assertNotReleased();
    const values = copyValues(sql, parameters);
    // Take the lock before the stream exists, because an `error` event without a listener would end the process.
    const locking = this.takeLock?.() ?? lockOptimisticCaller(this, true);
    if (locking) await locking;
    const executor = this.dedicated ?? tracedEngine(this.driver.engine);
    const createdIn = this.levelOfRead();
    // Read the option now, because a handler's scope has ended by the time that its response reads the stream.
    const consistency = consistencyOf(currentOptions());
    this.dataSource.logger.logQuery(sql, values, this);
    const rows = this.withQueryErrors(sql, values, () => {
      const options = this.readOptions({ ...currentOptions(), ...consistency });
      const open = (definitions?: Definitions): AsyncIterable<SqlRow> => {
        const sent = toEngineStatement([sql, values], this.dataSource, definitions);
        if (sent.parsed.writes) this.checkWrite();
        return executor.stream(sent.sql, sent.parameters, withOrigins(options, [sent]));
      };
      async function* openWith(definitionsSql: string): AsyncGenerator<SqlRow> {
        yield* open((await executor.run(definitionsSql, [], options)).rows);
      }
      const { definitions } = this.driver.rules;
      const source = definitions?.areNeededBy([sql, values]) ? openWith(definitions.sql) : open();
      // The statement starts with the first read, which may come from a nested transaction.
      const readIn = this.levelOfRead();
      const level = readIn?.isWithin(createdIn) ? readIn : (createdIn ?? readIn);
      return level ? level.stream(this.createDeadline, source) : source;
    });
    return new RowStream(rows, async (error) => {
      await (error ? onError?.(error) : onEnd?.());
    });
  }

  /**
   * Turns foreign keys off, so that rebuilding a table does not delete rows that refer to it. Has no effect in a
   * transaction.
   */
  override async beforeMigration(): Promise<void> {
    this.migrating = true;
    this.disableLocalReads();
    if (!this.isTransactionActive) await this.query('PRAGMA foreign_keys = OFF');
  }

  override async afterMigration(): Promise<void> {
    if (!this.isTransactionActive) await this.query('PRAGMA foreign_keys = ON');
    this.migrating = false;
  }

  override clearTable(table: string, options?: { cascade?: boolean }): Promise<void> {
    this.disableLocalReads();
    const cleared = this.driver.rules.clearTable?.(this, table, options?.cascade === true);
    return cleared ?? super.clearTable(table, options);
  }

  private async execute(
    given: string,
    values: readonly unknown[],
    following?: readonly BuiltQuery[],
  ): Promise<QueryResult> {
    const bound = toEngineStatement([given, values], this.dataSource);
    const { sql, parsed: statement } = bound;
    if (this.isSingleUse && !this.isTransactionActive && changesConnectionState(statement)) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: statement.sql,
        reason:
          'the next call may use another connection; use transaction(), or one query runner for all statements',
      });
    }
    const locking = lockOptimisticCaller(this);
    if (locking) await locking;
    if (statement.kind === 'ddl') this.schemaChanged();
    if (isTransactionControl(statement)) {
      await this.controlTransaction(statement, sql);
      return new QueryResult();
    }
    const needsDefinitions = statement.kind !== 'ddl' && this.needsDefinitions(given, values);
    const bind: Bind<BoundStatement> = (definitions) =>
      definitions ? toEngineStatement([given, values], this.dataSource, definitions) : bound;
    if (following?.length) return this.runFollowed(bind, following, needsDefinitions);
    const rebind = needsDefinitions && ((it?: Definitions) => statementCall(bind(it)));
    return this.toQueryResult(statement, await this.run(statementCall(bound), rebind));
  }

  private controlTransaction({ kind, beginMode }: Statement, sql: string): Promise<void> {
    if (kind === 'begin')
      return this.beginNow(
        beginMode === 'deferred' && /deferred/i.test(sql) ? 'deferred' : 'immediate',
      );
    if (this.base)
      return kind === 'commit' ? this.commitNow(this.base) : this.rollbackNow(this.base);
    const reason = 'no transaction is open on this query runner';
    throw new DqliteError('STATEMENT_REFUSED', { statement: kind.toUpperCase(), reason });
  }

  private async runFollowed(
    bindWrite: Bind<BoundStatement>,
    following: readonly BuiltQuery[],
    needsDefinitions: boolean,
  ): Promise<FollowedResult> {
    for (const query of following) this.dataSource.logger.logQuery(...query, this);
    const bind: Bind<BoundStatement[][]> = (definitions) => [
      [
        bindWrite(definitions),
        ...following.map((it) => toEngineStatement(it, this.dataSource, definitions)),
      ],
    ];
    const [result] = await this.runBatch([], bind, needsDefinitions, { asOneWrite: true });
    return result ?? new QueryResult();
  }

  /** @param rebind `false` if the call does not depend on the stored schema */
  private run<T>(call: Call<T>, rebind: Bind<Call<T>> | false = false): Promise<T> {
    const isRead = call.isSingleRead;
    const level = isRead ? this.levelOfRead() : this.currentLevel();
    if (!isRead) void level?.writes?.send();
    let sent = call;
    const send = (): Promise<T> => this.runNow(sent);
    // Read the definitions every time, because another member can migrate or restore the database at any time.
    const { definitions } = this.driver.rules;
    const prepare =
      rebind && definitions
        ? async (): Promise<void> => {
            sent = rebind(
              (await this.runNow(statementCall(new BoundStatement(definitions.sql)))).rows,
            );
          }
        : undefined;
    if (level) return level[isRead ? 'read' : 'run'](this.createDeadline, send, prepare);
    const start = prepare ? () => prepare().then(send) : send;
    return outlivedTransaction(this.driver, this.createDeadline)?.then(start) ?? start();
  }

  /**
   * A read does not wait for another runner's `startTransaction()`. The caller itself may have to end that transaction,
   * and a rollback cannot undo a read.
   */
  private levelOfRead(): TransactionLevel | undefined {
    return this.currentLevel()?.levelOfRead;
  }

  private checkWrite(): void {
    if (this.isTransactionActive && this.mode === 'slave') {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'A write',
        reason:
          'the transaction is read-only; use transaction(), or write after it has ended. Injected repositories and services join readTransaction() too',
      });
    }
    admitWrite(this.driver, this.currentLevel());
  }

  private async runNow<T>({ statement, send }: Call<T>): Promise<T> {
    if (statement.writes) this.checkWrite();
    if (!this.isTransactionActive && statement.kind === 'savepoint') {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'A savepoint outside of a transaction',
        reason:
          'it would start a deferred transaction, which may need a retry; begin a transaction first',
      });
    }
    if (statement.writes || statement.taints) this.disableLocalReads();
    if (!this.dedicated && statement.taints) this.isPinned = true;
    const executor = this.isPinned
      ? await this.dedicatedConnection(false)
      : (this.dedicated ?? tracedEngine(this.driver.engine));
    const options = this.readOptions();
    if (!usesCachedSchema(statement)) {
      try {
        return await send(executor, options);
      } catch (error) {
        if (!isDqliteError(error, 'SQL') || !STALE_SCHEMA.test(error.message)) throw error;
      }
    }
    const connection =
      this.dedicated ??
      (await tracedEngine(this.driver.engine).acquire({ ...options, use: 'statement' }));
    try {
      // Refresh the connection's cached schema with a read first, because SQLite runs such a statement against that cache.
      await connection.run(REFRESH_SCHEMA, [], options);
      return await send(connection, options);
    } finally {
      if (connection !== this.dedicated) await connection.release();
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
      structured.raw = statement.insert ? result.lastInsertId : result.rowsAffected;
    }
    return structured;
  }

  /** TypeORM and applications expect the values as SQLite stores them. */
  private readOptions(scoped?: SqlCallOptions): SqlCallOptions {
    return { ...this.callOptions(scoped), asStored: true };
  }

  private async *withQueryErrors(
    sql: string,
    parameters: unknown[],
    open: () => AsyncIterable<SqlRow>,
  ): AsyncGenerator<SqlRow, void, undefined> {
    const { convertRow } = parameterizedSql(sql, parameters);
    try {
      for await (const row of open()) {
        convertRow?.(row);
        yield row;
      }
    } catch (thrown) {
      throw toQueryFailedError(this, sql, parameters, thrown);
    }
  }

  private needsDefinitions(sql: string, values: readonly unknown[]): boolean {
    return this.driver.rules.definitions?.areNeededBy([sql, values]) === true;
  }
}

function statementCall(bound: BoundStatement): Call<SqlResult> {
  const { sql, parameters, parsed } = bound;
  return {
    statement: parsed,
    isSingleRead: parsed.kind === 'read',
    send: (executor, options) => executor.run(sql, parameters, withOrigins(options, [bound])),
  };
}

/** @param bound the parts of each statement, of which the last carries its expectation */
function batchCall(
  bound: readonly BoundStatement[][],
  expectations: readonly Pick<BatchedQuery, 'expectAffected'>[],
  mode: BatchMode | undefined,
): Call<readonly SqlResult[]> {
  const statements = bound.flatMap((parts, index) =>
    parts.map(({ sql, parameters }, at): SqlBatchStatement => {
      const expectAffected =
        at === parts.length - 1 ? expectations[index]?.expectAffected : undefined;
      return { sql, parameters, expectAffected, isContinuation: at > 0 };
    }),
  );
  const all = bound.flat();
  return {
    statement: (all.find(({ parsed }) => parsed.writes) ?? NO_EFFECT).parsed,
    isSingleRead: false,
    send: (executor, options) =>
      executor.batch(statements, withOrigins({ ...options, ...mode }, all)),
  };
}

const REFRESH_SCHEMA = 'SELECT 1 FROM sqlite_master LIMIT 1';
/** SQLite reports these compile errors without checking whether the connection's cached schema is current. */
const STALE_SCHEMA =
  /ON CONFLICT clause does not match|has \d+ columns but|\d+ values for|generated column|because it is a view|foreign key mismatch|no such table: main\./;

/** Whether the statement changes the schema, or is a pragma that may read it. */
function usesCachedSchema({ kind, useQuery }: Statement): boolean {
  return kind === 'ddl' || (kind === 'pragma' && useQuery);
}

function isTransactionControl({ kind }: Statement): boolean {
  return kind === 'begin' || kind === 'commit' || kind === 'rollback';
}

/** Whether the statement begins or ends a transaction, changes a setting, or creates a temporary table. */
function changesConnectionState(statement: Statement): boolean {
  return isTransactionControl(statement) || (statement.taints && !ALWAYS_ON.test(statement.sql));
}

const ALWAYS_ON = /^pragma\s+foreign_keys\s*=\s*(?:on|yes|true|1)$/i;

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
