/**
 * A setup file that makes `VITEST_POOL_ID` unique, because `freeAddress()` derives a worker's ports from it. Vitest 4.1
 * gives two workers the same number after it moves on to the next `groupOrder`.
 */
import { once } from 'node:events';
import { createServer } from 'node:net';

const CLAIMED = Symbol.for('microcluster.workerNumber');

/** Holds an abstract socket, which the kernel releases when the worker exits. */
async function claim(number: number): Promise<number> {
  const server = createServer().unref();
  try {
    await once(server.listen(`\0microcluster-worker-${process.ppid}-${number}`), 'listening');
    return number;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    return claim(number + 1);
  }
}

// A worker without isolation runs this file before each of its test files.
globalThis[CLAIMED] ??= await claim(1);
process.env['VITEST_POOL_ID'] = String(globalThis[CLAIMED]);
