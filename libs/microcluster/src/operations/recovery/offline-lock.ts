/** Ensures that no daemon is using a state directory, and that none can start during an offline operation. */
import { connect } from 'node:net';
import path from 'node:path';
import { isSystemError } from '@microcluster/dqlite/internal/thrown';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';
import { restoreOwnership } from '../../state/restore-ownership.js';
import { acquireStateLock, type StateLock } from '../../state/state-lock.js';

/** The timeout for connecting to the control socket. */
const CONNECT_TIMEOUT_MS = 5_000;

/**
 * Locks the state directory for an offline operation. A stale socket from a crashed daemon is ignored. A socket with a
 * listener is a conflict even if the lock is free, because a Go daemon does not take the lock.
 *
 * @throws MicroclusterError `CONFLICT` if a daemon is running
 */
export async function acquireOfflineLock(stateDir: string): Promise<StateLock> {
  const socketPath = path.join(stateDir, 'control.socket');
  if (await hasListener(socketPath)) throw daemonRunningError(socketPath);
  try {
    return acquireStateLock(stateDir);
  } catch (cause) {
    throw cause instanceof MicroclusterError ? daemonRunningError(socketPath, cause) : cause;
  }
}

/**
 * Runs `work` under {@link acquireOfflineLock}. Operators often run offline commands as root, so the files are given
 * back to the daemon's account afterwards.
 */
export async function withOfflineLock<T>(stateDir: string, work: () => Promise<T>): Promise<T> {
  const held = await acquireOfflineLock(stateDir);
  try {
    return await work();
  } finally {
    await restoreOwnership(stateDir).finally(() => held.release());
  }
}

/** Whether a process accepts connections on the socket. An inconclusive result counts as yes. */
function hasListener(socketPath: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path: socketPath });
    const settle = (result: boolean) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(result);
    };
    const timer = setTimeout(() => settle(true), CONNECT_TIMEOUT_MS);
    socket.once('connect', () => settle(true));
    socket.once('error', (error) => {
      settle(!isSystemError(error, 'ENOENT') && !isSystemError(error, 'ECONNREFUSED'));
    });
  });
}

function daemonRunningError(socketPath: string, cause?: unknown): MicroclusterError {
  const message = `Daemon is running (socket path exists: "${socketPath}")`;
  return specificError('DAEMON_RUNNING', message, { cause });
}
