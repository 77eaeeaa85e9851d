/** Raw HTTP/1.1 on real sockets, as a Go client sends it: without ALPN. */
import { once } from 'node:events';
import { connect as connectPlain, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

const TIMEOUT_MS = 60_000;

/** A key pair that a caller presents. */
export interface Identity {
  readonly certificate: string;
  readonly privateKey: string;
}

/** A response, split into the parts that tests compare. */
export interface RawResponse {
  readonly statusLine: string;
  readonly status: number;
  /** `Name: value`, sorted, without `Date`. */
  readonly headers: readonly string[];
  readonly body: string;
}

/** Connects to the control socket. */
export async function dialSocket(path: string): Promise<Socket> {
  const socket = connectPlain({ path });
  await once(socket, 'connect', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  return socket;
}

/** Connects over TLS 1.3 without ALPN. */
export async function dialTls(address: string, identity?: Identity): Promise<Socket> {
  const colon = address.lastIndexOf(':');
  const socket = connectTls({
    host: address.slice(0, colon),
    port: Number(address.slice(colon + 1)),
    rejectUnauthorized: false,
    minVersion: 'TLSv1.3',
    ...(identity && { cert: identity.certificate, key: identity.privateKey }),
  });
  await once(socket, 'secureConnect', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  return socket;
}

/** Sends the bytes of one request and reads until the peer closes. */
export async function exchange(socket: Socket, bytes: string): Promise<string> {
  const limit = AbortSignal.timeout(TIMEOUT_MS);
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk));
  const closed = once(socket, 'close', { signal: limit });
  socket.write(bytes);
  try {
    await closed;
  } catch (error) {
    if (!limit.aborted) throw error;
    const received = JSON.stringify(Buffer.concat(chunks).toString('utf8'));
    throw new Error(
      `the peer kept the connection open for ${TIMEOUT_MS} ms; received ${received}`,
      {
        cause: error,
      },
    );
  } finally {
    socket.destroy();
  }
  return Buffer.concat(chunks).toString('utf8');
}

/** A keep-alive connection. A handshake takes ten times as long as a request. */
export class KeptConnection {
  private received = Buffer.alloc(0);
  private isOver = false;
  private onChange: () => void = () => undefined;

  constructor(private readonly socket: Socket) {
    socket.on('data', (chunk: Buffer) => {
      this.received = Buffer.concat([this.received, chunk]);
      this.onChange();
    });
    for (const event of ['end', 'close', 'error']) {
      socket.on(event, () => {
        this.isOver = true;
        this.onChange();
      });
    }
  }

  /** Whether another request may be sent. */
  get isOpen(): boolean {
    return !this.isOver;
  }

  /**
   * Sends the bytes of one request.
   *
   * @returns the bytes of the response, or undefined if the peer closed the connection instead
   */
  async exchange(bytes: string, { isHead = false } = {}): Promise<string | undefined> {
    const limit = setTimeout(() => {
      this.socket.destroy(new Error(`no response in ${TIMEOUT_MS} ms`));
    }, TIMEOUT_MS);
    this.socket.write(bytes);
    try {
      for (;;) {
        const length = responseLength(this.received, isHead);
        if (length !== undefined && length <= this.received.length) return this.take(length);
        if (this.isOver) return undefined;
        await new Promise<void>((resolve) => {
          this.onChange = resolve;
        });
      }
    } finally {
      clearTimeout(limit);
    }
  }

  close(): void {
    this.socket.destroy();
  }

  private take(length: number): string {
    const response = this.received.subarray(0, length).toString('utf8');
    this.received = this.received.subarray(length);
    if (/^connection: close\r$/im.test(response.slice(0, response.indexOf('\r\n\r\n') + 2))) {
      this.isOver = true;
    }
    return response;
  }
}

/** The length of the response at the start of `bytes`, or undefined until its headers are complete. */
function responseLength(bytes: Buffer, isHead: boolean): number | undefined {
  const end = bytes.indexOf('\r\n\r\n');
  if (end < 0) return undefined;
  const head = bytes.toString('latin1', 0, end);
  const length = /^content-length: (\d+)$/im.exec(head)?.[1];
  if (length === undefined) throw new Error(`the response has no Content-Length: ${head}`);
  return end + 4 + (isHead ? 0 : Number(length));
}

/** Builds a request as Go's client does. Keep-alive is disabled unless `keepAlive` is set. */
export function goRequest(
  method: string,
  path: string,
  host: string,
  options: {
    readonly body?: string;
    readonly headers?: readonly string[];
    readonly keepAlive?: boolean;
  } = {},
): string {
  const { body, headers = [], keepAlive = false } = options;
  const sendsLength = body !== undefined || ['POST', 'PUT', 'PATCH'].includes(method);
  return [
    `${method} ${path} HTTP/1.1`,
    `Host: ${host}`,
    'User-Agent: Go-http-client/1.1',
    ...(sendsLength ? [`Content-Length: ${Buffer.byteLength(body ?? '')}`] : []),
    ...headers,
    'Accept-Encoding: gzip',
    ...(keepAlive ? [] : ['Connection: close']),
    '',
    body ?? '',
  ].join('\r\n');
}

/** Parses a response and verifies its Content-Length. */
export function parseResponse(text: string, { isHead = false } = {}): RawResponse {
  const end = text.indexOf('\r\n\r\n');
  if (end < 0) throw new Error(`not an HTTP response: ${JSON.stringify(text)}`);
  const [statusLine = '', ...lines] = text.slice(0, end).split('\r\n');
  const body = text.slice(end + 4);
  const announced = lines.find((line) => /^content-length:/i.test(line));
  if (announced && !isHead && Number(announced.split(':')[1]) !== Buffer.byteLength(body)) {
    throw new Error(`${announced}, but the body has ${Buffer.byteLength(body)} bytes`);
  }
  return {
    statusLine,
    status: Number(statusLine.split(' ')[1]),
    headers: lines.filter((line) => !/^date:/i.test(line)).sort(),
    body,
  };
}

/** The message of an error envelope, or undefined for any other body. */
export function errorOf(body: string): string | undefined {
  if (!body.startsWith('{"type":"error"')) return undefined;
  const envelope: unknown = JSON.parse(body);
  return typeof envelope === 'object' && envelope !== null && 'error' in envelope
    ? String(envelope.error)
    : undefined;
}
