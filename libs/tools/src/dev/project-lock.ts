/** Allows one development cluster and one build per project. */
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { createRequire } from 'node:module';
import os from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type Koffi from 'koffi';
import { ToolError } from '../tool-error.js';
import { STATE_FOLDER } from './dev-state.js';

/** `LOCK_EX | LOCK_NB`, on Linux and macOS. */
const LOCK_EX_NB = 2 | 4;
const POLL_MS = 100;

/** @returns a function that releases the lock */
export function lockProject(directory: string): () => void {
  const folder = join(directory, STATE_FOLDER);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const unlock = tryLock(folder);
  if (unlock !== undefined) return unlock;
  throw new ToolError(
    `A development cluster is already running in ${directory}. Stop it with Ctrl-C in its terminal first.`,
  );
}

/** Runs `work` while no other command builds the project. A process could otherwise load a half-written file. */
export async function withBuildLock(
  directory: string,
  signal: AbortSignal,
  print: (line: string) => void,
  work: () => Promise<void>,
): Promise<void> {
  let unlock = tryLock(directory);
  if (unlock === undefined) print('Waiting for another microcluster command in this project');
  while (unlock === undefined) {
    await setTimeout(POLL_MS, undefined, { signal });
    unlock = tryLock(directory);
  }
  await work().finally(unlock);
}

/** Locks the folder itself, which leaves no file behind. The kernel releases the lock however this process ends. */
function tryLock(folder: string): (() => void) | undefined {
  const koffi = createRequire(import.meta.url)('koffi') as typeof Koffi;
  const flock = koffi.load(null).func('flock', 'int', ['int', 'int']);
  const fd = openSync(folder, 'r');
  if (flock(fd, LOCK_EX_NB) === 0) return () => closeSync(fd);
  const errno = koffi.errno();
  closeSync(fd);
  if (errno === os.constants.errno.EWOULDBLOCK) return undefined;
  throw new ToolError(`Cannot lock ${folder} (error number ${errno}). Use a local file system.`);
}
