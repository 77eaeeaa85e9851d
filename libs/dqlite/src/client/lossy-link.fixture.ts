/** A proxy between a client and its nodes. It can drop a COMMIT, drop its response, or delay the response. */
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { dialTcp } from '../transport/dial.js';
import type { Dial } from '../values.js';

/** Which message of the next COMMIT to drop. */
export type Loss = 'request' | 'response';

export interface LossyLink extends AsyncDisposable {
  readonly dial: Dial;
  /** Drops the next COMMIT or its response, closes that connection, and then resolves. */
  lose(what: Loss): Promise<void>;
  /**
   * Holds the response to the next COMMIT until the returned function is called. Resolves when the response has
   * arrived.
   */
  hold(): Promise<() => void>;
  /** How often a client has sent a request after a response. */
  roundTrips(): number;
  /** Closes all connections. */
  disconnect(): void;
}

type Interceptor = (client: Socket, node: Socket, chunk: Buffer) => void;

export async function lossyLink(): Promise<LossyLink> {
  const sockets = new Set<Socket>();
  let atCommit: Interceptor | undefined;
  let roundTrips = 0;
  const server = createServer((client) => {
    client.once('data', (first: Buffer) => {
      // The first line is the address of the node.
      const end = first.indexOf('\n');
      const node = join(first.subarray(0, end).toString());
      track(client, node);
      let countedAt = -1;
      const forward = (chunk: Buffer): void => {
        if (node.bytesRead > countedAt) roundTrips += 1;
        countedAt = node.bytesRead;
        const intercept = chunk.includes('COMMIT\0') ? atCommit : undefined;
        if (intercept === undefined) return void node.write(chunk);
        atCommit = undefined;
        intercept(client, node, chunk);
      };
      node.pipe(client);
      client.on('data', forward);
      if (first.length > end + 1) forward(first.subarray(end + 1));
    });
  });
  const track = (client: Socket, node: Socket): void => {
    for (const [one, other] of [
      [client, node],
      [node, client],
    ] as const) {
      sockets.add(one);
      one.on('error', () => one.destroy());
      one.on('close', () => {
        sockets.delete(one);
        other.destroy();
      });
    }
  };
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const here = `127.0.0.1:${portOf(server.address())}`;
  const disconnect = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  return {
    disconnect,
    roundTrips: () => roundTrips,
    dial: async (address, signal) => {
      const stream = await dialTcp(here, signal);
      stream.write(`${address}\n`);
      return stream;
    },
    lose: (what) =>
      new Promise((resolve) => {
        atCommit = (client, node, chunk) => {
          node.unpipe(client);
          const drop = (): void => {
            client.destroy();
            resolve();
          };
          if (what === 'request') return drop();
          node.once('data', drop).resume();
          node.write(chunk);
        };
      }),
    hold: () =>
      new Promise((resolve) => {
        atCommit = (client, node, chunk) => {
          node.unpipe(client);
          const keep = (response: Buffer): void => {
            node.pause();
            resolve(() => {
              client.write(response);
              node.pipe(client);
            });
          };
          node.once('data', keep).resume();
          node.write(chunk);
        };
      }),
    [Symbol.asyncDispose]: async () => {
      disconnect();
      await new Promise((resolve) => {
        server.close(resolve);
      });
    },
  };
}

function join(address: string): Socket {
  const at = address.lastIndexOf(':');
  return connect({
    host: address.slice(0, at),
    port: Number(address.slice(at + 1)),
    noDelay: true,
  });
}

function portOf(address: AddressInfo | string | null): number {
  if (address === null || typeof address === 'string') throw new Error('the link has no port');
  return address.port;
}
