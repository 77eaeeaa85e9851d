/** A listener on the node's address that replaces libdqlite's, for TLS or for addresses that libdqlite cannot bind. */
import { createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { DqliteError } from '../../errors/index.js';
import { parseHostAndPort } from '../../native/socket-address.js';
import type { TlsIdentity } from '../../node-host.js';
import { SOCKET_OPTIONS } from '../../transport/dial.js';
import { Connections } from './connections.js';
import { servePeer, type GatedNode } from './inbound-connections.js';
import { LEADER_POLL_ALPN } from './leader-poll.js';

/** Accepts connections on the node's address and passes their bytes to the node. */
export class NodeListener {
  readonly connections: Connections<undefined>;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  /**
   * @param tls - enables mutual TLS. Each side's certificate must be `trusted` or be signed by it (dqlite-protocol.md,
   * "Connections").
   */
  constructor(node: GatedNode, tls?: { readonly identity: TlsIdentity; readonly trusted: string }) {
    this.connections = new Connections(node.raftWatch);
    const serve = (socket: Socket) => {
      socket.on('error', () => socket.destroy());
      servePeer(socket, node, this.connections, undefined);
    };
    this.#server =
      tls === undefined
        ? createTcpServer(SOCKET_OPTIONS, serve)
        : createTlsServer(
            {
              ...SOCKET_OPTIONS,
              cert: tls.identity.certificate,
              key: tls.identity.privateKey,
              ca: tls.trusted,
              requestCert: true,
              rejectUnauthorized: true,
              minVersion: 'TLSv1.2',
              ALPNProtocols: [LEADER_POLL_ALPN],
              handshakeTimeout: 10_000,
            },
            serve,
          );
    this.#server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
  }

  /** @throws DqliteError `NODE_START_FAILED` if the address cannot be bound */
  async listen(address: string): Promise<void> {
    const target = parseHostAndPort(address);
    if (target === undefined) {
      throw new DqliteError('NODE_START_FAILED', { address, reason: 'it is not host:port' });
    }
    await new Promise<void>((resolve, reject) => {
      this.#server.once('error', (cause) => {
        const reason = cause.message;
        reject(new DqliteError('NODE_START_FAILED', { address, reason }, { cause }));
      });
      this.#server.listen(target, resolve);
    });
  }

  /** Stops listening and closes every connection. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    for (const socket of this.#sockets) socket.destroy();
    this.connections.closeWhere(() => true);
    await closed;
  }
}
