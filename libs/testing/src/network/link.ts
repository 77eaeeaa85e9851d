/** A loopback TCP proxy that simulates the network from one member to another. */
import { once, setMaxListeners } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { Transform, type TransformCallback } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { callbackify } from 'node:util';
import { LinkState } from './link-state.js';

/** The maximum number of bytes in flight in one direction of a connection. */
const IN_FLIGHT_BYTES = 1024 * 1024;

/** Accepts one member's connections, and forwards their data to another member according to the link's state. */
export class Link {
  readonly state = new LinkState();
  private readonly ended = new AbortController();
  private readonly sockets = new Set<Socket>();
  private readonly server: Server;

  private constructor(private readonly target: { readonly host: string; readonly port: number }) {
    this.server = createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: true });
    // Lift the limit, because each waiting connection adds an abort listener.
    setMaxListeners(0, this.ended.signal);
    this.server.on('connection', (socket) => void this.carry(socket));
  }

  /** @param address the `ip:port` on which the other member listens or will listen */
  static async to(address: string): Promise<Link> {
    const at = address.lastIndexOf(':');
    const link = new Link({ host: address.slice(0, at), port: Number(address.slice(at + 1)) });
    link.server.listen(0, '127.0.0.1');
    await once(link.server, 'listening');
    return link;
  }

  /** The `ip:port` to connect to in order to reach the member through this link. */
  get address(): string {
    const bound = this.server.address();
    if (bound === null || typeof bound === 'string') throw new Error('The link is closed');
    return `127.0.0.1:${bound.port}`;
  }

  async close(): Promise<void> {
    this.ended.abort();
    for (const socket of this.sockets) socket.destroy();
    this.server.close();
    await once(this.server, 'close');
  }

  private async carry(client: Socket): Promise<void> {
    this.track(client);
    try {
      await this.state.waitUntilDue(this.state.dueTime(), this.ended.signal);
      if (client.destroyed) return;
      const upstream = connect({ ...this.target, allowHalfOpen: true, noDelay: true });
      this.track(upstream);
      await once(upstream, 'connect');
      await Promise.all([
        pipeline(client, new DelayedStream(this.state), upstream),
        pipeline(upstream, new DelayedStream(this.state), client),
      ]);
    } catch {
      // One side has disconnected, which ends the connection.
    } finally {
      client.destroy();
    }
  }

  private track(socket: Socket): void {
    this.sockets.add(socket);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.sockets.delete(socket));
  }
}

/** One direction of a connection. It forwards data in order, when it is due. */
class DelayedStream extends Transform {
  private readonly closing = new AbortController();
  private last: Promise<void> = Promise.resolve();
  private inFlight = 0;

  constructor(private readonly state: LinkState) {
    super();
  }

  override _transform(chunk: Buffer, _encoding: BufferEncoding, done: TransformCallback): void {
    this.inFlight += chunk.length;
    this.last = this.forward(chunk, this.last, this.state.dueTime());
    // The error is reported by the next chunk that awaits this promise, or when the stream ends.
    this.last.catch(() => undefined);
    if (this.inFlight < IN_FLIGHT_BYTES) done();
    else callbackify(() => this.last)(done);
  }

  override _flush(done: TransformCallback): void {
    callbackify(() => this.waitInOrder(this.last, this.state.dueTime()))(done);
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.closing.abort();
    done(error);
  }

  private async forward(chunk: Buffer, before: Promise<void>, due: number): Promise<void> {
    await this.waitInOrder(before, due);
    this.inFlight -= chunk.length;
    this.push(chunk);
  }

  private async waitInOrder(before: Promise<void>, due: number): Promise<void> {
    await before;
    await this.state.waitUntilDue(due, this.closing.signal);
  }
}
