/** Chooses free ports on loopback. */
import { randomInt } from 'node:crypto';
import { connect, createServer } from 'node:net';
import { ToolError } from '../tool-error.js';

export const HOST = '127.0.0.1';
/**
 * Above 10080, the highest port that browsers block. Below the range from which Linux assigns ports to outgoing
 * connections, so a port stays free during a restart.
 */
const RANDOM_PORTS = { from: 10_100, to: 20_000 };
const ATTEMPTS = 100;
const CONNECT_TIMEOUT_MS = 1_000;

/** The error code with which listening on `port` fails, or `undefined` if the port is free. */
export async function whyUnavailable(port: number): Promise<string | undefined> {
  // macOS lets a server listen on loopback while another one has the same port on all addresses.
  if (process.platform === 'darwin' && (await acceptsConnections(port))) return 'EADDRINUSE';
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen(port, HOST, () => server.close(() => resolve(undefined)));
  });
}

function acceptsConnections(port: number): Promise<boolean> {
  const socket = connect({ port, host: HOST, signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) });
  return new Promise<boolean>((resolve) => {
    socket.on('connect', () => resolve(true)).on('error', () => resolve(false));
  }).finally(() => socket.destroy());
}

/** The first `count` free ports from `first` on. By default, the search starts at a random port. */
export async function freePorts(
  count: number,
  taken: readonly number[],
  first: number = randomInt(RANDOM_PORTS.from, RANDOM_PORTS.to),
): Promise<number[]> {
  const ports: number[] = [];
  for (let port = first; ports.length < count; port++) {
    if (port === first + ATTEMPTS) {
      throw new ToolError(`Too few ports from ${first} to ${port - 1} are free on ${HOST}.`);
    }
    if (!taken.includes(port) && (await whyUnavailable(port)) === undefined) ports.push(port);
  }
  return ports;
}
