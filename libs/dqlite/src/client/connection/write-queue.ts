/**
 * The client's side of the pinned engine's write queue and shared commits (dqlite-protocol.md, "Extensions of the pinned
 * engine").
 */
import { performance } from 'node:perf_hooks';
import { isDqliteError, toError } from '../../errors/index.js';
import { BEGIN_FLAG, encodeRequest } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import { classify, type Statement } from '../../sql/statement.js';
import type { Capabilities } from './capabilities.js';
import type { Channel } from './channel.js';
import { requestOne } from './exchanges.js';

/** Begins a transaction that may share its commit. SQLite ignores the name, and the pinned engine recognizes it. */
export const BEGIN_SHARED = 'BEGIN IMMEDIATE TRANSACTION shared';

/** What the leader reports about a transaction that has begun. */
export interface Grant {
  /** The leader lets the next writer begin as soon as it has received this transaction's COMMIT or ROLLBACK. */
  readonly isShared: boolean;
  /** The transaction can read writes that a quorum has not stored yet. */
  readonly isProvisional: boolean;
}

export const EXCLUSIVE_GRANT: Grant = { isShared: false, isProvisional: false };

/**
 * After this many milliseconds without a request, the client checks its connection. Shorter than the leader's timeout
 * for a silent client.
 */
export const CHECK_AFTER_MS = 1000;

/** Only the pinned engine returns a row for it. */
export const ENABLE_EXTENSIONS = classify('PRAGMA microcluster_extensions');

/** The cheapest request: it runs no SQL. */
const CONFIRMATION = encodeRequest({ type: 'leader' });

/** Whether a statement outside a transaction has failed only because it needs a transaction to wait in the queue. */
export function mustQueue(server: Capabilities, statement: Statement, error: unknown): boolean {
  const isControl = statement.kind === 'begin' || statement.kind === 'commit';
  return server.isPinned && statement.writes && !isControl && isDqliteError(error, 'BUSY');
}

/**
 * Tells the leader that this process has not frozen while it waited for the write lock.
 *
 * @param rowsAffected from the response to BEGIN
 * @param sentAt when BEGIN was sent, on the `performance.now()` clock
 */
export async function confirmGrant(
  channel: Channel,
  rowsAffected: number,
  sentAt: number,
  deadline: Deadline,
): Promise<void> {
  if ((flagsOf(rowsAffected) & BEGIN_FLAG.waited) === 0) return;
  if (performance.now() - sentAt < CHECK_AFTER_MS) return channel.notify(CONFIRMATION);
  // If this process was paused, the leader has closed the connection. BEGIN can still be retried, unlike a callback.
  await requestOne(channel, 'server', CONFIRMATION, 'none', deadline).catch((error: unknown) => {
    // Close the connection, because the transaction is open on the server, but the caller will not end it.
    channel.destroy(toError(error));
    throw error;
  });
}

/** @param rowsAffected from the response to BEGIN */
export function grantOf(rowsAffected: number): Grant {
  const flags = flagsOf(rowsAffected);
  return {
    isShared: (flags & BEGIN_FLAG.shared) !== 0,
    isProvisional: (flags & BEGIN_FLAG.provisional) !== 0,
  };
}

function flagsOf(rowsAffected: number): number {
  return Math.floor(rowsAffected / 2 ** 32);
}
