/**
 * Serializes the setup of one folder, so that two concurrent commands do not conflict.
 *
 * The lock is an abstract Unix socket, or a file lock on macOS. The kernel releases it however its process ends, so it
 * is never stale.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, constants, openSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 300;
const GIVE_UP_MS = 20 * 60_000;
/** From sys/fcntl.h of macOS. Node does not export it. */
const O_EXLOCK = 0x20;

/**
 * Runs `work` while holding the lock of `folder`.
 *
 * @template T
 * @param {string} folder
 * @param {() => Promise<T>} work
 * @param {(text: string) => void} log called once if another process holds the lock
 * @returns {Promise<T>}
 */
export async function withLock(folder, work, log) {
  const isMacOs = process.platform === 'darwin';
  // Every setup and build begins here, so this is also their check of the platform.
  if (process.platform !== 'linux' && !isMacOs) {
    throw new Error(
      `Microcluster needs Linux, but this system is ${process.platform}; ` +
        'use WSL 2 or a development container',
    );
  }
  const name = `microcluster-setup-${createHash('sha256').update(folder).digest('hex').slice(0, 16)}`;
  const deadline = performance.now() + GIVE_UP_MS;
  const tryLock = isMacOs ? tryFileLock : trySocketLock;
  let lock = await tryLock(name);
  if (lock === undefined) log('waiting for another setup of this folder to finish');
  while (lock === undefined) {
    if (performance.now() > deadline) {
      throw new Error(
        `Another setup of "${folder}" has been running for 20 minutes. ` +
          `Find its process with "${isMacOs ? 'lsof' : 'ss -xlp'} | grep ${name}", and stop it`,
      );
    }
    await sleep(POLL_MS);
    lock = await tryLock(name);
  }
  try {
    return await work();
  } finally {
    lock.close();
  }
}

/** Returns the listening socket, or `undefined` if the lock is held. */
async function trySocketLock(name) {
  const server = createServer((socket) => socket.destroy()).unref();
  try {
    await once(server.listen(`\0${name}`), 'listening');
    return server;
  } catch (error) {
    if (error.code !== 'EADDRINUSE') throw error;
    return undefined;
  }
}

/** Returns the open file, or `undefined` if the lock is held. */
function tryFileLock(name) {
  try {
    const flags = constants.O_CREAT | constants.O_NONBLOCK | O_EXLOCK;
    const fd = openSync(join(tmpdir(), name), flags, 0o600);
    return { close: () => closeSync(fd) };
  } catch (error) {
    if (error.code !== 'EAGAIN') throw error;
    return undefined;
  }
}
