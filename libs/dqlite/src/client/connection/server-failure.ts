/**
 * Converts a server failure or a lost connection into an error that says whether a retry is safe (dqlite-protocol.md,
 * "Error codes").
 */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { missingColumnHint } from '../../sql/quoted-names.js';

/**
 * What a request may have changed if its response is lost.
 *
 * - `none`: nothing that outlives the connection (a read, BEGIN, a PREPARE).
 * - `transaction`: an open transaction, which is rolled back when the connection closes.
 * - `durable`: committed data.
 */
export type Effect = 'none' | 'transaction' | 'durable';

/** Result codes of SQLite and of the dqlite server. */
const ABORT = 4;
const BUSY = 5;
const NO_MEMORY = 7;
const INTERRUPTED = 9;
const INPUT_OUTPUT = 10;
const NOT_FOUND = 12;
const FULL = 13;
const CONSTRAINT = 19;
const BUSY_SNAPSHOT = 517;
const SPILL_FAILED = 522;
const NO_DISK_SPACE = 778;
/** From the pinned engine's additions.h. */
const LOCAL_READ_ABORTED = 51_210;
/** From the pinned engine's storage.h. */
const LOG_FULL = 'the Raft log does not fit on the disk';
/** From the pinned engine's rejections.c. */
const GROWTH = /^with (\d+) MiB, the database would need (\d+) MiB of .* they have (\d+) MiB$/;
const NOT_LEADER = 10_250;
const LEADERSHIP_LOST = 10_506;

/** The server no longer has a prepared statement, but the connection is still usable. */
export const NO_STATEMENT = 'no statement with the given id';

const SQLITE_ERROR = 1;
/** How servers report that a statement sent with EXEC returned rows: 1.17 by this code, 1.18.7 by the message below. */
const SQLITE_ROW = 100;
const ROWS_YIELDED = 'rows yielded when none expected for EXEC request';

/** Whether the server failed a statement because it returned a row. */
export function hasRows(error: unknown): boolean {
  if (!isDqliteError(error, 'SQL')) return false;
  const { sqliteCode, serverMessage } = error;
  return (
    sqliteCode === SQLITE_ROW || (sqliteCode === SQLITE_ERROR && serverMessage === ROWS_YIELDED)
  );
}

/** Whether the leader has rejected a transaction that does not fit into the nodes' memory. Nothing was committed. */
export function isMemoryShortage(error: unknown): error is DqliteError {
  return isDqliteError(error, 'SQL') && lacksMemory(error.sqliteCode, error.serverMessage);
}

/** The sizes in MiB, if the leader has rejected a transaction because the database would exceed one of its limits. */
export function rejectedGrowth(
  error: unknown,
): Record<'database' | 'needed' | 'available', number> | undefined {
  const match = isDqliteError(error, 'SQL', 'DISK_FULL') && GROWTH.exec(error.serverMessage ?? '');
  if (!match) return undefined;
  return { database: Number(match[1]), needed: Number(match[2]), available: Number(match[3]) };
}

/** The messages are those of the pinned engine's memory-limit.c. */
function lacksMemory(code: number | undefined, message: string | undefined): boolean {
  return code === NO_MEMORY && message?.includes('MiB of memory') === true;
}

/** A FAILURE response. */
export interface ServerFailure {
  readonly code: number;
  readonly message: string;
}

/** Converts `failure` into an error. `broken` says whether the connection must be closed. */
export function failureError(
  failure: ServerFailure,
  address: string,
  effect: Effect,
): { error: DqliteError; broken: boolean } {
  const { code, message } = failure;
  const details = { sqliteCode: code, serverMessage: message } as const;
  if (isNotLeader(failure)) {
    const retry = effect === 'transaction' ? 'transaction' : 'other-node';
    return {
      error: new DqliteError('NOT_LEADER', { address }, { ...details, retry }),
      broken: true,
    };
  }
  // 1.18.7 reports this for a query whose barrier failed. Our queries have no tail.
  const isFailedBarrier = code === SQLITE_ERROR && message === 'nonempty statement tail';
  const isDeposed =
    code === 0 || code === ABORT || code === INTERRUPTED || code === LEADERSHIP_LOST;
  if (isDeposed || isFailedBarrier) {
    return { error: leadershipLost(failure, address, effect), broken: true };
  }
  if (code === LOCAL_READ_ABORTED) {
    return { error: new DqliteError('LOCAL_READ_ABORTED', {}, details), broken: true };
  }
  const isGrowth = GROWTH.test(message);
  if (code === FULL && (isGrowth || message === LOG_FULL)) {
    // The leader closes the database of a connection whose entry it has rejected, because SQLite had committed.
    return { error: new DqliteError('DISK_FULL', { address }, details), broken: !isGrowth };
  }
  if (code === BUSY_SNAPSHOT) {
    return { error: new DqliteError('BUSY_SNAPSHOT', { address }, details), broken: false };
  }
  const primary = code & 0xff;
  if (primary === BUSY && code < 1000) {
    const error = new DqliteError('BUSY', { address, reason: message }, details);
    return { error, broken: false };
  }
  if (primary === CONSTRAINT && code < 65_536) {
    return {
      error: new DqliteError('CONSTRAINT', { reason: message }, details),
      broken: false,
    };
  }
  if (primary === INPUT_OUTPUT && !isLocal(code, effect)) {
    return { error: leadershipLost(failure, address, effect), broken: true };
  }
  const reason = `${message} (code ${code})${missingColumnHint(message)}`;
  const error = new DqliteError('SQL', { address, reason }, details);
  // After a failed allocation, the transaction may keep its memory until the connection closes.
  const isClosed =
    (code === NOT_FOUND && message !== NO_STATEMENT) || (lacksMemory(code, message) && !isGrowth);
  return { error, broken: isClosed };
}

/** Also recognizes two indirect signs: a leader change closed the database, or Raft's own code 7 leaked through. */
function isNotLeader({ code, message }: ServerFailure): boolean {
  return (
    code === NOT_LEADER ||
    (code === NOT_FOUND && message === 'no database opened') ||
    (code === NO_MEMORY && message === 'no more rows available')
  );
}

/**
 * Whether an I/O error is known to have left no trace of the request on other nodes. A leader replicates a commit while
 * it writes it to its own disk. If that disk is full, the followers may still have the entry, and the next leader may
 * commit it.
 */
function isLocal(code: number, effect: Effect): boolean {
  return code === SPILL_FAILED || (code === NO_DISK_SPACE && effect !== 'durable');
}

function leadershipLost(
  { code, message }: ServerFailure,
  address: string,
  effect: Effect,
): DqliteError {
  const details = { sqliteCode: code, serverMessage: message };
  if (effect === 'durable') {
    const advice = (code & 0xff) === INPUT_OUTPUT ? '; check whether its disk is full' : '';
    // Replace SQLite's message for this code, because "disk I/O error" would mislead the operator.
    const reason =
      code === LEADERSHIP_LOST
        ? `the node lost its leadership, code ${code}`
        : `the node responded with '${message}', code ${code}${advice}`;
    return new DqliteError('OUTCOME_UNKNOWN', { address, reason }, details);
  }
  const retry = effect === 'transaction' ? 'transaction' : 'other-node';
  return new DqliteError('LEADERSHIP_LOST', { address }, { ...details, retry });
}

/**
 * The error for a request whose connection closed before the response arrived.
 *
 * @param sent whether the server may have received the request
 * @param cause why the connection closed
 */
export function lostError(
  cause: Error,
  address: string,
  effect: Effect,
  sent: boolean,
): DqliteError {
  if (sent && effect === 'durable') return outcomeUnknown(cause, address);
  const reason = cause.message;
  if (isDqliteError(cause, 'CLOSED', 'SNAPSHOT_TOO_OLD')) return cause;
  const retry = effect === 'transaction' ? 'transaction' : 'other-node';
  return new DqliteError('CONNECTION_LOST', { address, reason }, { cause, retry });
}

/**
 * The error for the request that caused its connection to be closed: it was canceled, timed out, or got a malformed
 * response.
 */
export function endedError(cause: DqliteError, address: string, effect: Effect): DqliteError {
  if (effect === 'durable') return outcomeUnknown(cause, address);
  if (cause.code !== 'ABORTED') return cause;
  return new DqliteError('ABORTED', { what: 'A request to the database' }, { cause: cause.cause });
}

/** The error for a write that may have been committed, but whose response was lost because of `cause`. */
export function outcomeUnknown(cause: Error, address: string): DqliteError {
  return new DqliteError('OUTCOME_UNKNOWN', { address, reason: cause.message }, { cause });
}
