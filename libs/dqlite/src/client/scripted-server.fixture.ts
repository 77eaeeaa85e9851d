/** A fake server, for responses that a real node cannot be made to send. */
import { createServer, type Socket, type AddressInfo } from 'node:net';
import { dialTcp } from '../transport/dial.js';
import { DqliteConnection } from './index.js';

export interface ScriptedServer extends AsyncDisposable {
  readonly address: string;
  /** The number of requests received. */
  readonly requests: () => number;
  connect(): Promise<DqliteConnection>;
}

/** Calls `respond` for each request with its type and its frame, and sends back the returned bytes. */
export async function scriptedServer(
  respond: (type: number, count: number, socket: Socket, frame: Buffer) => Buffer | undefined,
): Promise<ScriptedServer> {
  let count = 0;
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    let pending = Buffer.alloc(0);
    let hasHandshake = false;
    socket.on('data', (chunk: Buffer) => {
      pending = Buffer.concat([pending, chunk]);
      if (!hasHandshake && pending.length >= 8) {
        hasHandshake = true;
        pending = pending.subarray(8);
      }
      if (!hasHandshake) return;
      while (pending.length >= 8) {
        const size = 8 + 8 * pending.readUInt32LE(0);
        if (pending.length < size) return;
        const type = pending.readUInt8(4);
        const frame = pending.subarray(0, size);
        pending = pending.subarray(size);
        count++;
        const reply = respond(type, count, socket, frame);
        if (reply !== undefined) socket.write(reply);
      }
    });
  });
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const { port }: AddressInfo = parseAddress(server.address());
  const address = `127.0.0.1:${port}`;
  return {
    address,
    requests: () => count,
    connect: () => DqliteConnection.connect({ dial: dialTcp, address }),
    [Symbol.asyncDispose]: async () => {
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => {
        server.close(resolve);
      });
    },
  };
}

function parseAddress(address: AddressInfo | string | null): AddressInfo {
  if (address === null || typeof address === 'string') throw new Error('the server has no port');
  return address;
}
