/** Opens a Unix socket with the right permissions, and removes a stale one that a killed daemon left behind. */
import { readFile, stat, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { isAccepting } from './listen-address.js';
import type { Listener } from './listener.js';

/**
 * Listens on a Unix socket.
 *
 * @param fd an inherited socket, which is used unchanged
 * @param share grants access to users other than the owner
 */
export async function openSocket(
  listener: Listener,
  path: string,
  fd: number | undefined,
  share: () => Promise<void>,
): Promise<void> {
  if (fd === undefined && (await isAccepting({ path }))) {
    throw new MicroclusterError('SOCKET_ALREADY_RUNNING', { path });
  }
  try {
    if (fd !== undefined) {
      await listener.open({ fd, path });
      return;
    }
    await removeSocket(path);
    await withUmask(0o177, () => listener.open({ path }));
    await share();
  } catch (cause) {
    await listener.close(0);
    throw socketFailed(path, cause);
  }
}

/** @throws MicroclusterError `SOCKET_LISTEN_FAILED` if every user can connect, which is systemd's default */
export async function rejectOpenSocket(path: string): Promise<void> {
  const [socket, directory] = await Promise.all([stat(path), stat(dirname(path))]);
  if ((socket.mode & 0o002) === 0 || (directory.mode & 0o001) === 0) return;
  const reason =
    'every user of this machine can connect to it. Set SocketMode=0660 in its socket unit';
  throw new MicroclusterError('SOCKET_LISTEN_FAILED', { path, reason });
}

function socketFailed(path: string, cause: unknown): MicroclusterError {
  const reason = errorMessage(cause);
  return new MicroclusterError('SOCKET_LISTEN_FAILED', { path, reason }, { cause });
}

/** Removes a stale socket, but never any other kind of file. */
async function removeSocket(path: string): Promise<void> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined) return;
  if (!found.isSocket()) throw new Error(`"${path}" exists and is not a socket`);
  await unlink(path);
}

/** The umask at the moment of binding determines the mode of a Unix socket. Binding is synchronous. */
function withUmask(mask: number, bind: () => Promise<void>): Promise<void> {
  const before = process.umask(mask);
  try {
    return bind();
  } finally {
    process.umask(before);
  }
}

/**
 * Looks up a group name in the system's group file. A numeric ID is returned unchanged.
 *
 * @throws MicroclusterError `SOCKET_GROUP_UNKNOWN`
 */
export async function groupId(group: string, groupFile = '/etc/group'): Promise<number> {
  if (/^\d+$/.test(group)) return Number(group);
  const text = await readFile(groupFile, 'utf8').catch(() => '');
  const line = text.split('\n').find((entry) => entry.startsWith(`${group}:`));
  const id = Number(line?.split(':')[2] ?? Number.NaN);
  if (!Number.isInteger(id)) throw new MicroclusterError('SOCKET_GROUP_UNKNOWN', { group });
  return id;
}
