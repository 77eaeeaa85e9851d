/**
 * Holds accepted sockets until the IPC channel can take the next one.
 *
 * Node sends one socket per round trip, and queues all later messages behind it. In that queue, a burst of connections
 * would delay the pongs and the probes, until both processes consider each other hung.
 */
import type { Socket } from 'node:net';

/** Passes a socket on, with all bytes that were read from it. Calls `done` when the channel can take another. */
export type SendSocket = (socket: Socket, head: Buffer, done: () => void) => void;

export class SocketQueue {
  readonly #send: SendSocket;
  readonly #waiting = new Map<Socket, Buffer>();
  #isSending = false;

  constructor(send: SendSocket) {
    this.#send = send;
  }

  /** Takes ownership of `socket`. @param head the bytes that were already read from it */
  add(socket: Socket, head: Buffer): void {
    const drop = (): void => {
      if (this.#waiting.delete(socket)) socket.destroy();
    };
    // Drop a client that has given up, so that it costs no TLS handshake.
    socket.pause().on('error', drop).once('end', drop).once('close', drop);
    this.#waiting.set(socket, head);
    if (!this.#isSending) this.#sendNext();
  }

  /** Closes the sockets that are waiting. */
  clear(): void {
    for (const socket of this.#waiting.keys()) socket.destroy();
    this.#waiting.clear();
  }

  /** The newest socket goes first. Under overload, the oldest would time out during its handshake, and so would all. */
  #sendNext(): void {
    const newest = [...this.#waiting].at(-1);
    this.#isSending = newest !== undefined;
    if (newest === undefined) return;
    const [socket, head] = newest;
    this.#waiting.delete(socket);
    // Without a size, `read()` returns only the first buffered chunk.
    const rest: unknown = socket.read(socket.readableLength);
    this.#send(socket, Buffer.isBuffer(rest) ? Buffer.concat([head, rest]) : head, () =>
      this.#sendNext(),
    );
  }
}
