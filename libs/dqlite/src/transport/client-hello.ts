/** Reads the protocols that a TLS client offers, without being a TLS server (RFC 8446 4.1.2, RFC 7301). */
import type { Socket } from 'node:net';
import { toError } from '../errors/index.js';
import { timerMs } from '../time-limit.js';
import { clearTimeout, setTimeout } from '../timers.js';

/** What the owner of a listener needs in order to route a connection. */
export interface ClientHello {
  /** The offered protocols, in the client's order. Empty if the client offers none or does not speak TLS. */
  readonly alpn: readonly string[];
  /** All bytes read so far. Pass them to the handler of the connection. */
  readonly head: Buffer;
}

/** The default size limit of a ClientHello. */
const MAX_CLIENT_HELLO_BYTES = 16_384;
/** The default timeout for a complete ClientHello. */
const DEFAULT_DEADLINE_MS = 5_000;

const HANDSHAKE_RECORD = 22;
const RECORD_HEADER_BYTES = 5;
const CLIENT_HELLO = 1;
const MESSAGE_HEADER_BYTES = 4;
const VERSION_AND_RANDOM_BYTES = 34;
const ALPN_EXTENSION = 16;

/**
 * Reads a ClientHello from a socket that has no other listeners yet, and leaves the socket paused. Pass `head` to the
 * handler of the connection, with `socket.unshift(head)` or separately.
 *
 * @returns the offered protocols and all bytes read
 * @throws Error on a timeout, an oversized message or a disconnect; the socket is then destroyed
 */
export function readClientHello(
  socket: Socket,
  { deadlineMs = DEFAULT_DEADLINE_MS }: { readonly deadlineMs?: number } = {},
): Promise<ClientHello> {
  return new Promise((resolve, reject) => {
    const reader = new ClientHelloReader();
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
      try {
        const hello = reader.push(segment);
        if (hello === undefined) return;
        settle();
        resolve(hello);
      } catch (error) {
        fail(toError(error));
      }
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

/**
 * Collects a ClientHello from any number of segments and TLS records. Other data counts as a ClientHello without
 * protocols, so that the TLS server can reject it with a proper alert.
 */
export class ClientHelloReader {
  readonly #maxBytes: number;
  #head = Buffer.alloc(0);

  /** @param maxBytes the size limit; see {@link MAX_CLIENT_HELLO_BYTES} */
  constructor(maxBytes: number = MAX_CLIENT_HELLO_BYTES) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Adds a segment.
   *
   * @returns the ClientHello once it is complete, and otherwise undefined
   * @throws Error if it exceeds the size limit
   */
  push(segment: Buffer): ClientHello | undefined {
    const head = Buffer.concat([this.#head, segment]);
    this.#head = head;
    const message = firstHandshakeMessage(head);
    if (message === 'incomplete') {
      if (head.length >= this.#maxBytes) {
        throw new Error(`The TLS ClientHello is longer than ${this.#maxBytes} bytes`);
      }
      return undefined;
    }
    return { alpn: message === 'other' ? [] : offeredProtocols(message), head };
  }
}

/** Joins the fragments of the first handshake message, over as many records as it takes. */
function firstHandshakeMessage(head: Buffer): Buffer | 'incomplete' | 'other' {
  const fragments: Buffer[] = [];
  let collected = 0;
  let offset = 0;
  for (;;) {
    if (offset < head.length && head[offset] !== HANDSHAKE_RECORD) return 'other';
    if (offset + 2 <= head.length && head[offset + 1] !== 3) return 'other';
    if (offset + RECORD_HEADER_BYTES > head.length) return 'incomplete';
    const length = head.readUInt16BE(offset + 3);
    if (length === 0) return 'other';
    const fragment = head.subarray(offset + RECORD_HEADER_BYTES).subarray(0, length);
    fragments.push(fragment);
    collected += fragment.length;
    if (collected > 0 && head[RECORD_HEADER_BYTES] !== CLIENT_HELLO) return 'other';
    if (collected >= MESSAGE_HEADER_BYTES) {
      const joined = Buffer.concat(fragments, collected);
      const end = MESSAGE_HEADER_BYTES + joined.readUIntBE(1, 3);
      if (joined.length >= end) return joined.subarray(MESSAGE_HEADER_BYTES, end);
    }
    if (fragment.length < length) return 'incomplete';
    offset += RECORD_HEADER_BYTES + length;
  }
}

/** The ALPN names in the body of a ClientHello. Empty if the body is malformed up to or within that extension. */
function offeredProtocols(body: Buffer): string[] {
  try {
    const hello = new Cursor(body);
    hello.skip(VERSION_AND_RANDOM_BYTES);
    hello.vector(1); // session id
    hello.vector(2); // cipher suites
    hello.vector(1); // compression methods
    const extensions = new Cursor(hello.vector(2));
    while (!extensions.isAtEnd) {
      const type = extensions.uint(2);
      const content = extensions.vector(2);
      if (type !== ALPN_EXTENSION) continue;
      const names = new Cursor(new Cursor(content).vector(2));
      const protocols: string[] = [];
      while (!names.isAtEnd) protocols.push(names.vector(1).toString('latin1'));
      return protocols;
    }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
  }
  return [];
}

/** Reads length-prefixed TLS vectors. Throws a RangeError if a vector extends past the end. */
class Cursor {
  readonly #bytes: Buffer;
  #offset = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#offset >= this.#bytes.length;
  }

  skip(length: number): Buffer {
    const end = this.#offset + length;
    if (end > this.#bytes.length) throw new RangeError('vector beyond the end');
    const skipped = this.#bytes.subarray(this.#offset, end);
    this.#offset = end;
    return skipped;
  }

  uint(bytes: 1 | 2): number {
    return this.skip(bytes).readUIntBE(0, bytes);
  }

  vector(lengthBytes: 1 | 2): Buffer {
    return this.skip(this.uint(lengthBytes));
  }
}
