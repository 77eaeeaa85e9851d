/** Allows one development cluster and one build per project. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { realpath } from 'node:fs/promises';
import { createServer } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { ToolError } from '../tool-error.js';

/** Node 20 pads a shorter address with NUL bytes and later versions do not, so they would use different locks. */
const ADDRESS_BYTES = 108;
const POLL_MS = 100;

/** @returns a function that releases the lock */
export async function lockProject(directory: string): Promise<() => void> {
  const unlock = await tryLock('dev', directory);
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
  let unlock = await tryLock('build', directory);
  if (unlock === undefined) print('Waiting for another microcluster command in this project');
  while (unlock === undefined) {
    await setTimeout(POLL_MS, undefined, { signal });
    unlock = await tryLock('build', directory);
  }
  await work().finally(unlock);
}

/** A lock is an abstract Unix socket, which the kernel releases however this process ends. */
async function tryLock(purpose: string, directory: string): Promise<(() => void) | undefined> {
  const id = createHash('sha256')
    .update(await realpath(directory))
    .digest('hex');
  const address = `\0microcluster-${purpose}-${id}`.padEnd(ADDRESS_BYTES, '-');
  const server = createServer((socket) => socket.destroy()).listen(address);
  try {
    await once(server, 'listening');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    return undefined;
  }
  return () => void server.close();
}
