/** The query runner. It runs single statements on any pooled connection, and everything else on a dedicated one. */
import { type ObjectLiteral, QueryResult } from 'typeorm';
import { atStatement, type SqlBatchStatement } from '../client/connection/sequence.js';
import { classify, type Statement } from '../client/sql/statement.js';
import { DqliteError, isDqliteError } from '../errors/index.js';
import type { SqlCallOptions, SqlResult, SqlRow, SqlRunOptions } from '../engine/engine.js';
import { BoundStatement } from '../engine/rewrites/bound-statement.js';
import { rewrite } from '../engine/rewrites/rewrites.js';
import { errorAfterWrite } from './compat/autocommit.js';
import { cacheable } from './compat/bigint-json.js';
import { hasGeneralSubscriber } from './compat/listeners.js';
import { toQueryFailedError, runWithEvents } from './compat/query-events.js';
import { namedPlaceholdersError } from './compat/utilities.js';
import type { BuiltQuery, FollowedResult } from './read-back.js';
import { consistencyOf, currentOptions } from './query-options.js';
import { RowStream } from './row-stream.js';
import { columnProbe } from './compat/schema-probes.js';
import type { TransactionLevel } from './transaction-level.js';
import { portedFrom } from './ported/ported-from.js';
import { lockOptimisticCaller, outlivedTransaction } from './transaction-scope.js';
import { TracedEngine } from './traced-engine.js';
import { TransactionalQueryRunner } from './transactional-query-runner.js';
import { toSqlParameters } from './parameters.js';
import { convertRows, parameterizedSql } from './compat/display-sql.js';
import { truncate } from './ported/clear-table.js';
import { dependsOnSchema, portedQuery } from './ported/sent-query.js';
import { DEFINITIONS, type Definitions } from './ported/stored-calls.js';

/** One statement of a batch. */
export interface BatchedQuery {
  /** The statement and those that complete its entities. Empty for an INSERT without rows. */
  readonly queries: readonly BuiltQuery[];
  readonly expectAffected: number | undefined;
}

type Call = [statement: BoundStatement, others?: Pick<SqlRunOptions, 'followedBy' | 'batch'>];
/** Builds a call again for the stored schema. `false` if the call does not depend on it. */
type Rebind = ((definitions: Definitions) => Call) | false;

const NO_EFFECT = new BoundStatement('SELECT 1');

export class PooledQueryRunner extends TransactionalQueryRunner {
  /** Whether the runner is released after one statement, so that any state left on its connection would be lost. */
  isSingleUse = false;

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
    const values: unknown[] = parameters;
    let isExecuted = false;
    try {
      const result = await runWithEvents(this, sql, values, async () => {
        const executed = await this.execute(sql, values, following);
        isExecuted = true;
        return executed;
      });
      convertRows([[sql, values], ...(following ?? [])], result);
      return useStructuredResult ? result : result.raw;
    } catch (error) {
      const isCommitted = isExecuted && !this.isTransactionActive && classify(sql).writes;
      throw isCommitted ? errorAfterWrite(error, hasGeneralSubscriber(this.dataSource)) : error;
    }
  }

  /** @internal Runs the statements of `batch()`, which logs them, converts their rows and wraps their errors. */
  async queryBatch(statements: readonly BatchedQuery[]): Promise<FollowedResult[]> {
    const bind = (definitions?: Definitions): BoundStatement[][] =>
      statements.map((statement, index) => this.bindBatched(statement, index, definitions));
    const bound = bind();
    const batchOf = (all: BoundStatement[][]): SqlBatchStatement[] =>
      all.flatMap((parts, index) =>
        parts.map(({ sql, parameters }, at): SqlBatchStatement => {
          const expectAffected =
            at === parts.length - 1 ? statements[index]?.expectAffected : undefined;
          return { sql, parameters, expectAffected, isContinuation: at > 0 };
        }),
      );
    const { following: results = [] } = await this.run(
      [NO_EFFECT, { batch: batchOf(bound) }],
      statements.some(({ queries }) => queries.some((it) => this.needsDefinitions(...it))) &&
        ((definitions) => [NO_EFFECT, { batch: batchOf(bind(definitions)) }]),
    );
    let next = 0;
    return bound.map((parts) => {
      const [first = new QueryResult(), ...following] = parts.map(({ parsed }) =>
        this.toQueryResult(parsed, results[next++] ?? rejectEngineWithoutBatches()),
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
        this.toEngineStatement(sql, values, definitions),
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
    const locking = lockOptimisticCaller(this);
    if (locking) await locking;
    const executor = this.dedicated ?? new TracedEngine(this.driver.engine);
    const createdIn = this.levelOfRead();
    // Read the option now, because a handler's scope has ended by the time that its response reads the stream.
    const consistency = consistencyOf(currentOptions());
    this.dataSource.logger.logQuery(sql, parameters, this);
    const rows = this.withQueryErrors(sql, parameters, () => {
      const options = this.readOptions({ ...currentOptions(), ...consistency });
      const open = (definitions?: Definitions): AsyncIterable<SqlRow> => {
        const sent = this.toEngineStatement(sql, parameters, definitions);
        return executor.stream(sent.sql, sent.parameters, options);
      };
      async function* openWithDefinitions(): AsyncGenerator<SqlRow> {
        yield* open((await executor.run(DEFINITIONS, [], options)).rows);
      }
      const source = this.needsDefinitions(sql, parameters) ? openWithDefinitions() : open();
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
    const from = portedFrom(this.dataSource);
    const cascade = options?.cascade === true;
    // TypeORM rejects `cascade` on MySQL, as it does on SQLite.
    if (from === undefined || (cascade && from === 'mysql'))
      return super.clearTable(table, options);
    this.disableLocalReads();
    return truncate(this, from, table, cascade);
  }

  private async execute(
    given: string,
    values: readonly unknown[],
    following?: readonly BuiltQuery[],
  ): Promise<QueryResult> {
    const bound = this.toEngineStatement(given, values);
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
    const probe = columnProbe(sql);
    if (probe !== undefined) await this.run([new BoundStatement(probe)]);
    switch (statement.kind) {
      case 'begin':
        await this.beginNow(
          statement.beginMode === 'deferred' && /deferred/i.test(sql) ? 'deferred' : 'immediate',
        );
        return new QueryResult();
      case 'commit':
        await this.commitNow(this.requireTransaction('COMMIT'));
        return new QueryResult();
      case 'rollback':
        await this.rollbackNow(this.requireTransaction('ROLLBACK'));
        return new QueryResult();
      default: {
        const rebind =
          statement.kind !== 'ddl' &&
          this.needsDefinitions(given, values) &&
          ((definitions: Definitions): Call => [
            this.toEngineStatement(given, values, definitions),
          ]);
        if (following) return this.runFollowed(bound, following, rebind);
        return this.toQueryResult(statement, await this.run([bound], rebind));
      }
    }
  }

  private async runFollowed(
    write: BoundStatement,
    following: readonly BuiltQuery[],
    rebind: Rebind,
  ): Promise<FollowedResult> {
    for (const query of following) this.dataSource.logger.logQuery(...query, this);
    const bind = (definitions?: Definitions): BoundStatement[] =>
      following.map((query) => this.toEngineStatement(...query, definitions));
    const followedBy = bind();
    const result = await this.run(
      [write, { followedBy }],
      rebind && ((definitions) => [rebind(definitions)[0], { followedBy: bind(definitions) }]),
    );
    const others = result.following?.flatMap((next, at) => {
      const statement = followedBy[at]?.parsed;
      return statement ? [this.toQueryResult(statement, next)] : [];
    });
    return Object.assign(this.toQueryResult(write.parsed, result), others && { following: others });
  }

  private run(call: Call, rebind: Rebind = false): Promise<SqlResult> {
    const isRead = call[0].parsed.kind === 'read' && call[1] === undefined;
    const level = isRead ? this.levelOfRead() : this.currentLevel();
    if (!isRead) void level?.writes?.send();
    let sent = call;
    const send = (): Promise<SqlResult> => this.runNow(...sent);
    // Read the definitions every time, because another member can migrate or restore the database at any time.
    const prepare = rebind
      ? async (): Promise<void> => {
          sent = rebind((await this.runNow(new BoundStatement(DEFINITIONS))).rows);
        }
      : undefined;
    if (level) return level.run(this.createDeadline, send, prepare);
    const start = prepare ? () => prepare().then(send) : send;
    return outlivedTransaction(this.driver, this.createDeadline)?.then(start) ?? start();
  }

  /**
   * A read does not wait for another runner's `startTransaction()`. The caller itself may have to end that transaction,
   * and a rollback cannot undo a read.
   */
  private levelOfRead(): TransactionLevel | undefined {
    return this.currentLevel()?.descend(({ isExplicit }) => isExplicit);
  }

  private async runNow(
    { sql, parameters, parsed: statement }: BoundStatement,
    others?: Call[1],
  ): Promise<SqlResult> {
    if (this.isTransactionActive && this.mode === 'slave' && statement.writes) {
      throw new DqliteError('STATEMENT_REFUSED', {
        statement: 'A write',
        reason: 'the transaction is read-only; use transaction()',
      });
    }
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
      : (this.dedicated ?? new TracedEngine(this.driver.engine));
    const readOptions = this.readOptions();
    const options = others ? { ...readOptions, ...others } : readOptions;
    if (!usesCachedSchema(statement)) {
      try {
        return await executor.run(sql, parameters, options);
      } catch (error) {
        if (!isDqliteError(error, 'SQL') || !STALE_SCHEMA.test(error.message)) throw error;
      }
    }
    const connection =
      this.dedicated ?? (await new TracedEngine(this.driver.engine).acquire(readOptions));
    try {
      // Refresh the connection's cached schema with a read first, because SQLite runs such a statement against that cache.
      await connection.run(REFRESH_SCHEMA, [], readOptions);
      return await connection.run(sql, parameters, options);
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
      structured.raw = INSERTS.test(statement.sql) ? result.lastInsertId : result.rowsAffected;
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

  /** Converts a TypeORM query into the statement that the engine receives. */
  private toEngineStatement(
    sql: string,
    values: readonly unknown[],
    definitions?: Definitions,
  ): BoundStatement {
    const from = portedFrom(this.dataSource);
    const query = from
      ? portedQuery([sql, values], this.dataSource, from, definitions)
      : parameterizedSql(sql, values);
    return rewrite(new BoundStatement(query.sql, toSqlParameters(query.values)), 'typeorm');
  }

  private needsDefinitions(sql: string, values: readonly unknown[]): boolean {
    return portedFrom(this.dataSource) !== undefined && dependsOnSchema([sql, values]);
  }

  private requireTransaction(statement: string): TransactionLevel {
    if (this.base) return this.base;
    const reason = 'no transaction is open on this query runner';
    throw new DqliteError('STATEMENT_REFUSED', { statement, reason });
  }
}

function rejectEngineWithoutBatches(): never {
  const reason =
    "the engine ignores the option 'batch' of run(); implement it, or use transaction()";
  throw new DqliteError('MISUSE', { what: 'batch()', reason });
}

const REFRESH_SCHEMA = 'SELECT 1 FROM sqlite_master LIMIT 1';
/** SQLite reports these compile errors without checking whether the connection's cached schema is current. */
const STALE_SCHEMA =
  /ON CONFLICT clause does not match|has \d+ columns but|\d+ values for|generated column|because it is a view|foreign key mismatch/;

/** Whether the statement changes the schema, or is a pragma that may read it. */
function usesCachedSchema({ kind, useQuery }: Statement): boolean {
  return kind === 'ddl' || (kind === 'pragma' && useQuery);
}

/** Whether the statement begins or ends a transaction, changes a setting, or creates a temporary table. */
function changesConnectionState({ kind, taints, sql }: Statement): boolean {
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
