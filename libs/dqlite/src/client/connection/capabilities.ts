/**
 * What the server of one connection supports, and which workarounds it needs (dqlite-protocol.md, "Server versions").
 * A Go member can lead with an unpatched libdqlite.
 */
import { DqliteError } from '../../errors/index.js';
import { encodeRequest } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import type { Statement } from '../../sql/statement.js';
import type { Channel } from './channel.js';
import { requestRows } from './exchanges.js';
import { hasRows } from './server-failure.js';

/**
 * A prepared statement keeps about 200 bytes of the server's memory for each parameter. Long lists vary in length, so
 * they would fill the cache of each connection with large statements.
 */
const MAX_PREPARED_PARAMETERS = 255;

/** Counts as a write and returns rows, like a statement with RETURNING, but has no effect. */
const WRITE_WITH_ROWS = encodeRequest({
  type: 'query-sql',
  sql: 'EXPLAIN BEGIN IMMEDIATE',
  parameters: [],
});

export class Capabilities {
  /**
   * Whether the server is known to be the pinned engine, which has the write queue, request chains and exact insert ids.
   * Any other server gets every probe and workaround.
   */
  isPinned = false;
  readonly #channel: Channel;
  #hasReturning: boolean | undefined;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** Whether `REFRESH_SCHEMA` must precede the statement. The pinned engine sends the columns that `*` has now. */
  needsRefresh({ followsSchema, needsCurrentSchema }: Statement): boolean {
    return this.isPinned ? needsCurrentSchema : followsSchema;
  }

  canPrepare(statement: Statement): boolean {
    if (statement.parameterCount > MAX_PREPARED_PARAMETERS) return false;
    return statement.preparable || (statement.followsSchema && !this.needsRefresh(statement));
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
 * Whether the server sends the rows of a write. Up to 1.18.1, libdqlite runs the write and then fails at its first row,
 * which leaves its changes in the open transaction.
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
