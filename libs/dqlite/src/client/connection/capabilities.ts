/**
 * What the server of one connection supports, and which workarounds it needs (dqlite-protocol.md, "Server versions").
 * A Go member can lead with an unpatched libdqlite.
 */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { encodeRequest, MAX_NARROW_PARAMETERS } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import type { Statement } from '../../sql/statement.js';
import type { Channel } from './channel.js';
import { requestOne, requestRows } from './exchanges.js';
import { hasRows } from './server-failure.js';

/** SQLite's own limit. */
const SQLITE_MAX_PARAMETERS = 32_766;
const PARSE_FAILURE = 1005;

/** Counts as a write and returns rows, like a statement with RETURNING, but has no effect. */
const WRITE_WITH_ROWS = encodeRequest({
  type: 'query-sql',
  sql: 'EXPLAIN BEGIN IMMEDIATE',
  parameters: [],
  schema: 0,
});

export class Capabilities {
  /**
   * Whether the server is known to be the pinned engine, which has the write queue, request chains and exact insert ids.
   * Any other server gets every probe and workaround.
   */
  isPinned = false;
  readonly #channel: Channel;
  #maxParameters: number | undefined;
  #hasReturning: boolean | undefined;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** Whether `REFRESH_SCHEMA` must precede the statement. The pinned engine sends the columns that `*` has now. */
  needsRefresh({ followsSchema, needsCurrentSchema }: Statement): boolean {
    return this.isPinned ? needsCurrentSchema : followsSchema;
  }

  canPrepare(statement: Statement): boolean {
    return statement.preparable || (statement.followsSchema && !this.needsRefresh(statement));
  }

  /** The number of parameters that the server is known to accept in a statement. */
  get confirmedParameters(): number {
    return this.isPinned ? SQLITE_MAX_PARAMETERS : (this.#maxParameters ?? MAX_NARROW_PARAMETERS);
  }

  /** Throws if the server does not accept this many parameters. */
  async requireParameters(count: number, deadline: Deadline): Promise<void> {
    if (count <= this.confirmedParameters) return;
    this.#maxParameters ??= await probeMaxParameters(this.#channel, deadline);
    if (count <= this.#maxParameters) return;
    const { address } = this.#channel;
    throw new DqliteError('TOO_MANY_PARAMETERS', { count, address, limit: this.#maxParameters });
  }

  /** Whether the server is known to support RETURNING. */
  get isReturningConfirmed(): boolean {
    return this.isPinned || this.#hasReturning === true;
  }

  /** Throws if the server lacks RETURNING. Call it inside a transaction. */
  async requireReturning(deadline: Deadline): Promise<void> {
    if (this.isReturningConfirmed) return;
    this.#hasReturning ??= await probeReturning(this.#channel, deadline);
    if (this.#hasReturning) return;
    throw new DqliteError('STATEMENT_REFUSED', {
      statement: 'A write with RETURNING',
      reason:
        `the database library of the leader at ${this.#channel.address} does not support RETURNING. ` +
        'Move every member to this release, or read the rows with SELECT in the same transaction',
    });
  }
}

/**
 * An old server ignores the schema byte of this request, and a new one (1.12 and later) rejects it. The request is
 * harmless on both.
 */
async function probeMaxParameters(channel: Channel, deadline: Deadline): Promise<number> {
  try {
    const probe = encodeRequest({ type: 'leader', schema: 1 });
    await requestOne(channel, 'server', probe, 'none', deadline);
    return MAX_NARROW_PARAMETERS;
  } catch (error) {
    if (!isDqliteError(error, 'SQL') || error.sqliteCode !== PARSE_FAILURE) throw error;
    return SQLITE_MAX_PARAMETERS;
  }
}

/**
 * Whether the server sends the rows of a write. Some releases of libdqlite, and libcowsql, run the write and then fail
 * at its first row, which leaves its changes in the open transaction.
 */
async function probeReturning(channel: Channel, deadline: Deadline): Promise<boolean> {
  try {
    await requestRows(channel, WRITE_WITH_ROWS, 'transaction', deadline);
    return true;
  } catch (error) {
    if (hasRows(error)) return false;
    throw error;
  }
}
