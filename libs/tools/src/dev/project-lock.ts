/** Allows one development cluster per project. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { realpath } from 'node:fs/promises';
import { createServer } from 'node:net';
import { ToolError } from '../tool-error.js';

/** Node 20 pads a shorter address with NUL bytes and later versions do not, so they would use different locks. */
const ADDRESS_BYTES = 108;

/**
 * The lock is an abstract Unix socket, which the kernel releases however this process ends.
 *
 * @returns a function that releases the lock
 */
export async function lockProject(directory: string): Promise<() => void> {
  const id = createHash('sha256')
    .update(await realpath(directory))
    .digest('hex');
  const address = `\0microcluster-dev-${id}`.padEnd(ADDRESS_BYTES, '-');
  const server = createServer((socket) => socket.destroy()).listen(address);
  try {
    await once(server, 'listening');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    throw new ToolError(
      `A development cluster is already running in ${directory}. Stop it with Ctrl-C in its terminal first.`,
      { cause: error },
    );
  }
  return () => void server.close();
}
