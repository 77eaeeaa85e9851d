/** An address that never completes connections, as if a firewall dropped its packets. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

/** Much longer than a connection over loopback takes. */
const CONNECT_TIMEOUT_MS = 500;
/** More connections than a backlog of one can hold. */
const MOST_CONNECTIONS = 16;

/** Listens with a backlog of one, prints a line, and stops itself before it accepts a connection. */
const LISTENER = `
const server = require('node:net').createServer();
server.listen({ host: process.argv[1], port: Number(process.argv[2]), backlog: 1 }, () => {
  require('node:fs').writeSync(1, 'listening');
  process.kill(process.pid, 'SIGSTOP');
});
`;

/**
 * Listens on an address but never accepts. Once the backlog is full, the kernel silently drops further connection
 * attempts. Needs no privileges.
 */
export class BlackHole implements AsyncDisposable {
  private readonly queued: Socket[] = [];

  private constructor(private readonly listener: ChildProcess) {}

  /** @param address a free `127.0.0.1:port` */
  static async at(address: string): Promise<BlackHole> {
    const { hostname, port } = new URL(`tcp://${address}`);
    const listener = spawn(process.execPath, ['-e', LISTENER, hostname, port], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const hole = new BlackHole(listener);
    try {
      await once(listener.stdout, 'data', { signal: AbortSignal.timeout(30_000) });
      await hole.fill(hostname, Number(port));
      return hole;
    } catch (error) {
      await hole[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.queued) socket.destroy();
    if (this.listener.exitCode !== null || this.listener.signalCode !== null) return;
    this.listener.kill('SIGKILL');
    await once(this.listener, 'exit');
  }

  private async fill(host: string, port: number): Promise<void> {
    while (this.queued.length < MOST_CONNECTIONS) {
      const socket = connect({ host, port });
      socket.on('error', () => undefined);
      this.queued.push(socket);
      try {
        await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) });
      } catch {
        return;
      }
    }
    throw new Error(`${host}:${port} still accepts connections`);
  }
}
