/** Opening a unix socket: who may use it, and what a killed daemon has left in its place. */
import { readFile, stat, unlink } from 'node:fs/promises';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { isAccepting } from './listen-address.js';
import type { Listener } from './listener.js';

/**
 * Listens on a unix socket.
 *
 * @param fd an inherited socket, which is taken as it is
 * @param share lets others than the owner of the process connect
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

function socketFailed(path: string, cause: unknown): MicroclusterError {
  const reason = errorMessage(cause);
  return new MicroclusterError('SOCKET_LISTEN_FAILED', { path, reason }, { cause });
}

/** Removes what a killed daemon left behind, and nothing else. */
async function removeSocket(path: string): Promise<void> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined) return;
  if (!found.isSocket()) throw new Error(`"${path}" exists and is not a socket`);
  // After `rm` has looked at a socket, imports follow no links, such as those of pnpm (nodejs/node#51142).
  await unlink(path);
}

/** The file mode of a unix socket is decided by the umask at the moment of binding, which is synchronous. */
function withUmask(mask: number, bind: () => Promise<void>): Promise<void> {
  const before = process.umask(mask);
  try {
    return bind();
  } finally {
    process.umask(before);
  }
}

/**
 * Looks a group up in the system's group file; a number is taken as it is.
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
