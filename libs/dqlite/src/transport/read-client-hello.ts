/** Waits for the ClientHello on an accepted TCP socket. */
import type { Socket } from 'node:net';
import { toError } from '../errors/index.js';
import { timerMs } from '../time-limit.js';
import { clearTimeout, setTimeout } from '../timers.js';
import { ClientHelloReader, type ClientHello } from './client-hello.js';

export interface ReadClientHelloOptions {
  /** Timeout for a complete ClientHello, in milliseconds. Default 5,000. */
  readonly deadlineMs?: number;
  /** Maximum number of bytes to read. Default 16,384. */
  readonly maxBytes?: number;
}

const DEFAULT_DEADLINE_MS = 5_000;

/**
 * Reads a ClientHello from a socket that has no other listeners yet, and leaves the socket paused. Pass `head` to the
 * handler of the connection, with `socket.unshift(head)` or separately.
 *
 * @returns the offered protocols and all bytes read
 * @throws Error on a timeout, an oversized message or a disconnect; the socket is then destroyed
 */
export function readClientHello(
  socket: Socket,
  { deadlineMs = DEFAULT_DEADLINE_MS, maxBytes }: ReadClientHelloOptions = {},
): Promise<ClientHello> {
  return new Promise((resolve, reject) => {
    const reader = new ClientHelloReader(maxBytes);
    const settle = () => {
      clearTimeout(timer);
      socket.pause();
      socket.off('data', onData).off('end', onEnd).off('close', onEnd).off('error', fail);
    };
    const fail = (error: Error) => {
      settle();
      socket.on('error', () => undefined).destroy();
      reject(error);
    };
    const onData = (segment: Buffer) => {
      let hello: ClientHello | undefined;
      try {
        hello = reader.push(segment);
      } catch (error) {
        fail(toError(error));
        return;
      }
      if (hello === undefined) return;
      settle();
      resolve(hello);
    };
    const onEnd = () => fail(new Error('The peer disconnected before sending its TLS ClientHello'));
    const timer = setTimeout(
      () => fail(new Error(`No complete TLS ClientHello arrived within ${deadlineMs} ms`)),
      timerMs(deadlineMs),
    );
    socket.on('data', onData).on('end', onEnd).on('close', onEnd).on('error', fail);
    // Needed if the listener uses `pauseOnConnect`.
    socket.resume();
  });
}
