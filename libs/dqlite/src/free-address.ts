/** Finds unused loopback addresses, for tests. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { isSystemError } from './errors/thrown.js';

/**
 * Above 10080, the highest port that `fetch()` and browsers block. All ports are below the ephemeral range, so that an
 * outgoing connection cannot take one before the test uses it.
 */
const FIRST_PORT = 10_100;
/** Each test worker has its own block of ports, so that two workers never get the same port. */
const WORKERS = 20;
const PORTS_PER_WORKER = 1_000;

/** Concurrent test runs number their workers alike. Adding the parent's pid usually gives them different blocks. */
const block = (workerNumber() + process.ppid) % WORKERS;
const firstPort = FIRST_PORT + PORTS_PER_WORKER * block;
/** Starts at a random port, because ports of the worker's previous test file may still be closing. */
let offset = randomInt(PORTS_PER_WORKER);

/**
 * Returns an unused address `127.0.0.1:port`. No other Vitest or Jest worker gets the same port, and this process
 * reuses it only after cycling through 1,000 ports.
 *
 * @throws Error if all of this worker's ports are in use
 */
export async function freeAddress(): Promise<string> {
  for (let tried = 0; tried < PORTS_PER_WORKER; tried += 1) {
    offset = (offset + 1) % PORTS_PER_WORKER;
    const port = firstPort + offset;
    if (await isFree(port)) return `127.0.0.1:${port}`;
  }
  const last = firstPort + PORTS_PER_WORKER - 1;
  throw new Error(
    `All ports from ${firstPort} to ${last} are in use on 127.0.0.1. Stop the processes that listen on them`,
  );
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  try {
    server.listen(port, '127.0.0.1');
    await once(server, 'listening');
  } catch (error) {
    if (isSystemError(error, 'EADDRINUSE')) return false;
    throw error;
  }
  server.close();
  await once(server, 'close');
  return true;
}

/** The test runner's number for this worker, or a random number outside a test runner. */
function workerNumber(): number {
  const number = Number(process.env['VITEST_POOL_ID'] ?? process.env['JEST_WORKER_ID']);
  return Number.isInteger(number) && number > 0 ? number : randomInt(WORKERS);
}
