/** Ensures one daemon per state directory. The kernel releases the lock when its holder exits or is killed. */
import { isDqliteError } from '@microcluster/dqlite';
import { DirectoryLock } from '@microcluster/dqlite/internal';
import { MicroclusterError } from '../errors/microcluster-error.js';

/** An exclusive lock on a state directory. */
export interface StateLock {
  /** Idempotent. */
  release(): void;
}

/**
 * Locks the directory, without waiting.
 *
 * @throws MicroclusterError `FAILED` if another daemon, in this process or another, holds the lock
 */
export function acquireStateLock(directory: string): StateLock {
  try {
    return DirectoryLock.acquire(directory);
  } catch (cause) {
    if (!isDqliteError(cause) || cause.code !== 'DIRECTORY_LOCKED') throw cause;
    const reason = `Another daemon is already running in the state directory ${directory}; stop it first, or choose another directory`;
    throw new MicroclusterError('FAILED', { reason }, { cause });
  }
}
