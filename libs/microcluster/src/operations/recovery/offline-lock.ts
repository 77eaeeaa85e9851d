/** Makes sure that no daemon works in the state directory, and that none starts meanwhile. */
import { connect } from 'node:net';
import path from 'node:path';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/timers';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';
import { isSystemError } from '../../errors/system-error.js';
import { restoreOwnership } from '../../state/restore-ownership.js';
import { acquireStateLock, type StateLock } from '../../state/state-lock.js';

/** How long a process behind the socket may take to accept, milliseconds. */
const CONNECT_TIMEOUT_MS = 5_000;

/**
 * Takes the state directory for an offline change. The socket that a crashed daemon left does not stand in
 * the way; one that somebody listens on does, also where it is another program's daemon that knows no lock.
 *
 * @throws MicroclusterError `CONFLICT` when a daemon is running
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
 * Does offline work in the state directory, as {@link acquireOfflineLock} allows it. Who repairs a member at night is often
 * root; its files stay those of the daemon's account.
 */
export async function withOfflineLock<T>(stateDir: string, work: () => Promise<T>): Promise<T> {
  const held = await acquireOfflineLock(stateDir);
  try {
    return await work();
  } finally {
    await restoreOwnership(stateDir).finally(() => held.release());
  }
}

/** Whether somebody accepts connections; whatever else cannot be told counts as yes. */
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
