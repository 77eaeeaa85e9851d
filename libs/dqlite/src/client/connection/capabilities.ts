/**
 * Probes the features of a server, because members may run different versions (dqlite-protocol.md, "Server versions").
 */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { encodeRequest, MAX_NARROW_PARAMETERS } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import type { Channel } from './channel.js';
import { requestOne, requestRows } from './exchanges.js';
import { hasRows } from './server-failure.js';

export interface Capabilities {
  /** The maximum number of parameters in a statement. */
  readonly maxParameters: number;
}

/** SQLite's own limit. */
const SQLITE_MAX_PARAMETERS = 32_766;
const PARSE_FAILURE = 1005;

/**
 * An old server ignores the schema byte of this request, and a new one (1.12 and later) rejects it. The request is
 * harmless on both.
 */
export async function probeCapabilities(
  channel: Channel,
  deadline: Deadline,
): Promise<Capabilities> {
  try {
    const probe = encodeRequest({ type: 'leader', schema: 1 });
    await requestOne(channel, 'server', probe, 'none', deadline);
    return { maxParameters: MAX_NARROW_PARAMETERS };
  } catch (error) {
    if (!isDqliteError(error, 'SQL') || error.sqliteCode !== PARSE_FAILURE) throw error;
    return { maxParameters: SQLITE_MAX_PARAMETERS };
  }
}

/** Counts as a write and returns rows, like a statement with RETURNING, but has no effect. */
const WRITE_WITH_ROWS = encodeRequest({
  type: 'query-sql',
  sql: 'EXPLAIN BEGIN IMMEDIATE',
  parameters: [],
  schema: 0,
});

/**
 * Whether the server sends the rows of a write. Some releases of libdqlite, and libcowsql, run the write and then fail
 * at its first row, which leaves its changes in the open transaction. Call it inside a transaction.
 */
export async function probeReturning(channel: Channel, deadline: Deadline): Promise<boolean> {
  try {
    await requestRows(channel, WRITE_WITH_ROWS, 'transaction', deadline);
    return true;
  } catch (error) {
    if (hasRows(error)) return false;
    throw error;
  }
}

export function returningUnsupported(address: string): DqliteError {
  return new DqliteError('STATEMENT_REFUSED', {
    statement: 'A write with RETURNING',
    reason:
      `the database library of the leader at ${address} does not support RETURNING. ` +
      'Install the pinned engine (the package @microcluster/engine-linux-<arch>) on every member, or read the rows with SELECT in the same transaction',
  });
}
