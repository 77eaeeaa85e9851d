/** An exclusive lock on a node's directory, released by the kernel when its holder dies. */
import { closeSync, constants, openSync } from 'node:fs';
import os from 'node:os';
import { join } from 'node:path';
import { DqliteError } from '../errors/index.js';
import { fileError } from './damage.js';
import { libc } from './libc.js';

/** Not `dqlite-lock`: libdqlite locks that one itself (dqlite-protocol.md, "Files of a node"). */
const LOCK_FILE = 'node.lock';
/** `LOCK_EX | LOCK_NB`, on Linux and macOS. Their error numbers differ. */
const LOCK_EX_NB = 2 | 4;

/** Reserves a directory for one node. */
export class DirectoryLock {
  #fd: number | undefined;

  private constructor(fd: number) {
    this.#fd = fd;
  }

  /**
   * Takes the lock, without waiting.
   *
   * @throws DqliteError `DIRECTORY_LOCKED` when another node (of this process or another) holds it,
   *   `STATE_FILES` when the lock file cannot be opened or locked
   */
  static acquire(directory: string): DirectoryLock {
    // Bound first, so that a failure leaves no file open.
    const c = libc();
    const file = join(directory, LOCK_FILE);
    let fd: number;
    try {
      fd = openSync(file, constants.O_RDWR | constants.O_CREAT, 0o600);
    } catch (cause) {
      throw fileError(file, cause);
    }
    if (c.flock(fd, LOCK_EX_NB) !== 0) {
      const errno = c.errno();
      closeSync(fd);
      if (errno === os.constants.errno.EWOULDBLOCK)
        throw new DqliteError('DIRECTORY_LOCKED', { directory });
      // A network file system may not support locks. That is a different problem from another node holding the lock.
      const reason = `it cannot be locked (error number ${errno}); use a local file system`;
      throw new DqliteError('STATE_FILES', { file, reason });
    }
    return new DirectoryLock(fd);
  }

  /**
   * Releases the lock. Idempotent. The file is not deleted, because two processes could then lock two different files.
   */
  release(): void {
    if (this.#fd === undefined) return;
    closeSync(this.#fd);
    this.#fd = undefined;
  }

  [Symbol.dispose](): void {
    this.release();
  }
}
