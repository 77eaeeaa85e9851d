/** Runs one statement on a connection, and tracks how it changed the connection's state. */
import { performance } from 'node:perf_hooks';
import { DqliteError, isDqliteError } from '../../errors/index.js';
import type { SqlParameter } from '../../values.js';
import { Deadline } from '../deadline.js';
import { withWrittenNames } from '../../sql/quoted-names.js';
import { classify, type Statement } from '../../sql/statement.js';
import type { Capabilities } from './capabilities.js';
import type { Channel } from './channel.js';
import { encodeCommand, requestOne, requestRows, type QueryResult } from './exchanges.js';
import { hasRows, NO_STATEMENT } from './server-failure.js';
import type { SchemaGeneration } from './statement-cache.js';
import type { StatementFrames } from './statement-frames.js';
import type { TransactionState } from './transaction-state.js';
import { confirmGrant, grantOf } from './write-queue.js';

/** The result of a statement that returns no rows. */
export interface ExecResult {
  /** The rowid of the last row that the statement has added, or 0 if it has added none. */
  readonly lastInsertId: number | bigint;
  /** 0 except for INSERT, REPLACE, UPDATE and DELETE. */
  readonly rowsAffected: number;
}

export const NO_RESULT: ExecResult = { lastInsertId: 0, rowsAffected: 0 };

/** The timeout of a ROLLBACK or a check after an error, when the caller's own deadline may have expired. */
export const CLEAN_UP_MS = 2000;

/**
 * Begins the name of a savepoint that costs no round trip, because the client waits only for a rollback to it. Its
 * caller must abandon the transaction if that rollback fails.
 */
export const OPERATION_SAVEPOINT = 'MICROCLUSTER_OPERATION_';

/** Earlier releases of libdqlite execute nothing when a statement without columns is sent as a query. */
const NO_COLUMNS = 'not an error';
const SQLITE_ERROR = 1;

const BEGIN = classify('BEGIN');

/** The caller must hold the session lock. */
export class StatementRunner {
  /** When the last write transaction began, on the `performance.now()` clock. */
  lockedAt = -Infinity;
  /** Whether settings or temporary tables were left on the connection. */
  isTainted = false;
  #changedSchema = false;

  constructor(
    private readonly channel: Channel,
    private readonly server: Capabilities,
    private readonly frames: StatementFrames,
    private readonly schema: SchemaGeneration,
    private readonly transaction: TransactionState,
  ) {}

  /** Runs a statement and discards any rows. */
  async command(
    statement: Statement,
    parameters: readonly SqlParameter[],
    deadline: Deadline,
  ): Promise<ExecResult> {
    if (statement.kind === 'rollback' && this.transaction.status === 'ended') {
      this.succeeded(statement);
      return NO_RESULT;
    }
    if (this.#needsNoResponse(statement)) {
      this.channel.notify(encodeCommand(statement.sql));
      this.succeeded(statement);
      return NO_RESULT;
    }
    const effect = this.transaction.effectOf(statement);
    this.transaction.sending(statement);
    try {
      const frame = await this.frames.build('exec', statement, parameters, effect, deadline);
      const sentAt = performance.now();
      const result = await requestOne(this.channel, 'result', frame, effect, deadline);
      if (statement.kind === 'begin') await this.#granted(result, sentAt, deadline);
      this.succeeded(statement);
      // Report the numbers only for a write. After any other statement, they belong to an earlier write.
      if (statement.kind !== 'write') return NO_RESULT;
      return withOwnId(statement, result, this.server.isPinned);
    } catch (error) {
      if (isStatementMissing(error)) {
        this.frames.clearCache();
        return this.command(statement, parameters, deadline);
      }
      if (statement.kind === 'pragma' && hasRows(error)) {
        await this.rows(statement, parameters, deadline);
        return NO_RESULT;
      }
      await this.failed(statement, error);
      if (statement.kind === 'rollback' && this.transaction.status === 'ended') {
        this.succeeded(statement);
        return NO_RESULT;
      }
      throw error;
    }
  }

  /** If such a savepoint is missing, the rollback to it fails. If it is left open, the transaction ends it. */
  #needsNoResponse({ savepoint }: Statement): boolean {
    if (savepoint === undefined || savepoint.action === 'rollback') return false;
    const isReady = this.transaction.status === 'open' && this.channel.ended === undefined;
    return isReady && this.channel.isIdle && savepoint.name.startsWith(OPERATION_SAVEPOINT);
  }

  async #granted({ rowsAffected }: ExecResult, sentAt: number, deadline: Deadline): Promise<void> {
    // The leader limits every pause in a brief transaction, so it needs no confirmation.
    if (!this.transaction.isBrief) await confirmGrant(this.channel, rowsAffected, sentAt, deadline);
    this.transaction.grant = grantOf(rowsAffected);
    if (this.transaction.isWriter) this.lockedAt = performance.now();
  }

  /** Runs a statement that may have rows. */
  async rows(
    statement: Statement,
    parameters: readonly SqlParameter[],
    deadline: Deadline,
  ): Promise<QueryResult> {
    if (statement.returning) await this.server.requireReturning(deadline);
    const effect = this.transaction.effectOf(statement);
    this.transaction.sending(statement);
    try {
      const frame = await this.frames.build('query', statement, parameters, effect, deadline);
      const result = await requestRows(this.channel, frame, effect, deadline);
      this.succeeded(statement);
      return withWrittenNames(statement, result);
    } catch (error) {
      if (isStatementMissing(error)) {
        this.frames.clearCache();
        return this.rows(statement, parameters, deadline);
      }
      if (isSql(error, SQLITE_ERROR) && error.serverMessage === NO_COLUMNS) {
        await this.command({ ...statement, useQuery: false }, parameters, deadline);
        return { columns: [], rows: [] };
      }
      await this.failed(statement, error);
      throw error;
    }
  }

  /** Records the effects of a successful statement. */
  succeeded(statement: Statement): void {
    this.transaction.succeeded(statement);
    if (statement.taints) this.isTainted = true;
    if (statement.kind === 'ddl') {
      this.schema.value++;
      this.#changedSchema = true;
    } else if (this.#changedSchema && this.transaction.status === 'none') {
      // Invalidate the statements that were prepared during the transaction. They are stale after a commit and a rollback.
      this.schema.value++;
      this.#changedSchema = false;
    }
  }

  /**
   * Records the effects of a failed statement.
   *
   * Some errors abort the transaction (ON CONFLICT ROLLBACK, a full disk), and later statements would then autocommit.
   * This method detects that by sending BEGIN, which fails without any effect if the transaction is still open.
   */
  async failed(statement: Statement, error: unknown): Promise<void> {
    if (isDqliteError(error, 'OUTCOME_UNKNOWN')) this.transaction.mayHaveCommitted();
    if (this.channel.ended !== undefined || this.transaction.status !== 'open') return;
    if (!isDqliteError(error, 'CONSTRAINT', 'SQL', 'DISK_FULL')) return;
    if (statement === BEGIN) return;
    const deadline = new Deadline({ deadlineMs: CLEAN_UP_MS });
    try {
      await requestOne(this.channel, 'result', encodeCommand('BEGIN'), 'none', deadline);
    } catch {
      return; // The transaction is still open, or the connection has closed. Both states are already tracked.
    }
    this.transaction.endedByError();
    await requestOne(this.channel, 'result', encodeCommand('ROLLBACK'), 'none', deadline);
  }
}

/**
 * The result of a write, with an id only if it has added a row.
 *
 * @param isExact whether the server has made sure of that. Any other server reports its connection's last rowid.
 */
export function withOwnId(
  { insert }: Statement,
  { lastInsertId, rowsAffected }: ExecResult,
  isExact: boolean,
): ExecResult {
  const isOwn = insert !== undefined && rowsAffected > 0 && (isExact || insert !== 'upsert');
  return { lastInsertId: isOwn ? lastInsertId : 0, rowsAffected };
}

function isSql(error: unknown, code: number): error is DqliteError {
  return isDqliteError(error, 'SQL') && error.sqliteCode === code;
}

/** Whether the server no longer has the prepared statement. */
export function isStatementMissing(error: unknown): boolean {
  return isDqliteError(error) && error.serverMessage === NO_STATEMENT;
}
