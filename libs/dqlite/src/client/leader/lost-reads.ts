/**
 * Decides whether a read whose connection was lost may be retried. A read that crashed one leader would crash the next.
 */
import { performance } from 'node:perf_hooks';
import { DqliteError, isDqliteError } from '../../errors/index.js';
import type { DqliteConnection } from '../connection/connection.js';
import type { Deadline } from '../deadline.js';
import type { Statement } from '../../sql/statement.js';

/** A read that has run for this many milliseconds may have exhausted its leader. Healthy failover takes less. */
const SUSPICIOUS_MS = 1_000;

/** One attempt of a call. */
export interface Attempt {
  readonly statement: Statement;
  readonly connection: DqliteConnection;
  /** On the `performance.now()` clock. */
  readonly sentAt: number;
  /** Identifies the call, across its attempts. */
  readonly deadline: Deadline;
}

/** A read that crashes a leader at once looks like an ordinary failover, until it happens again. */
const firstLosses = new WeakMap<Deadline, { readonly address: string; readonly at: number }>();

/** Returns `error`, or a non-retryable error if the read may have caused it. */
export function classifyLostRead(error: unknown, attempt: Attempt): unknown {
  const { statement, connection, sentAt, deadline } = attempt;
  if (statement.writes || !statement.useQuery || !isDqliteError(error, 'CONNECTION_LOST')) {
    return error;
  }
  // Do not blame the statement. It cannot silence the pinned engine, so the machine or its network has failed.
  if (connection.isAbandoned && connection.hasPinnedEngine) return error;
  const { address, openedAt } = connection;
  const now = performance.now();
  const first = firstLosses.getOrInsert(deadline, { address, at: now });
  // Count the connections that were already open as one failure. They do not close at once, so a retry may get another.
  const isFirstFailure = address === first.address && openedAt <= first.at;
  if (isFirstFailure && now - sentAt < SUSPICIOUS_MS) return error;
  return new DqliteError('READ_NOT_RETRIED', { address }, { cause: error });
}
