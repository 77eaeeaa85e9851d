/** An HTTP connection to a daemon that carries one request at a time. undici and OpenTelemetry's API are loaded on first use. */
import type { Socket } from 'node:net';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import type { Client, Dispatcher } from 'undici';
import { toError } from '../errors/causes.js';
import type { Endpoint } from './endpoint.js';
import type { traceRequest } from './request-tracing.js';

export const USER_AGENT = 'microcluster';

/** An idle connection is closed after this many milliseconds. Heartbeats are more frequent, so they keep it open. */
const IDLE_MS = 30_000;

export interface HttpConnectionOptions {
  /** The maximum size of a response in bytes, or -1 for no limit. */
  readonly maxReplyBytes: number;
  /** Whether further requests may follow on the same connection. */
  readonly staysOpen: boolean;
}

type ConnectionRequest = Dispatcher.RequestOptions & {
  readonly signal: AbortSignal;
  readonly headers?: Readonly<Record<string, string>>;
};

/** Connects on the first request, and reconnects on a later one if the server has closed the socket. */
export class HttpConnection {
  /** Whether the latest request opened a new socket. */
  isFresh = false;
  /** Whether a socket was ever connected. Until then, the server has received nothing. */
  hasConnected = false;

  private constructor(
    private readonly client: Client,
    private readonly current: { signal: AbortSignal },
    private readonly origin: URL,
    private readonly trace: typeof traceRequest,
  ) {}

  static async to(endpoint: Endpoint, options: HttpConnectionOptions): Promise<HttpConnection> {
    const { Client } = await import('undici');
    const { connectUntraced, traceRequest } = await import('./request-tracing.js');
    const origin = originOf(endpoint);
    const current = { signal: AbortSignal.abort() };
    const client = new Client(origin, {
      connect: (_options, callback) => {
        connection.isFresh = true;
        // A keep-alive connection serves later requests too, so it must not inherit this request's async context.
        void inRootContext(() =>
          connectSocket(
            { connect: (signal) => connectUntraced(() => endpoint.connect(signal)) },
            current.signal,
            (...outcome) => {
              connection.hasConnected ||= outcome[0] === null;
              callback(...outcome);
            },
          ),
        );
      },
      pipelining: options.staysOpen ? 1 : 0,
      keepAliveTimeout: IDLE_MS,
      keepAliveMaxTimeout: IDLE_MS,
      // Disable these timeouts, because the request's own covers the headers and the body.
      headersTimeout: 0,
      bodyTimeout: 0,
      maxResponseSize: options.maxReplyBytes,
    });
    const connection: HttpConnection = new HttpConnection(client, current, origin, traceRequest);
    return connection;
  }

  async request(request: ConnectionRequest): Promise<Dispatcher.ResponseData> {
    this.isFresh = false;
    this.current.signal = request.signal;
    return this.trace(this.origin, request, (headers) =>
      this.client.request({ ...request, headers: { 'user-agent': USER_AGENT, ...headers } }),
    );
  }

  /** Closes the connection and aborts any request in progress. */
  destroy(): void {
    this.client.destroy().catch(() => undefined);
  }
}

/** Holds one idle connection to a daemon between requests. Concurrent requests open additional connections. */
export class KeepAliveConnection {
  private idle: HttpConnection | undefined;
  private isClosed = false;

  /** @param carries `all` needs an endpoint that never reconnects, because a lost request would be sent again */
  constructor(readonly carries: 'idempotent' | 'all' = 'idempotent') {}

  /** Takes the idle connection, if there is one. The caller has exclusive use of it until it releases it. */
  take(): HttpConnection | undefined {
    const connection = this.idle;
    this.idle = undefined;
    return connection;
  }

  /** Keeps a connection whose last response was read completely. */
  release(connection: HttpConnection): void {
    if (this.isClosed || this.idle !== undefined) connection.destroy();
    else this.idle = connection;
  }

  /** Closes the connection now or, if it is in use, when its request finishes. */
  close(): void {
    this.isClosed = true;
    this.take()?.destroy();
  }
}

/** Only traces and metrics show this, because the endpoint opens the socket. A URL cannot hold the zone of an IP. */
export function originOf({ origin }: Endpoint): URL {
  return new URL(URL.canParse(origin) ? origin : 'http://daemon');
}

/** Connects to `endpoint`, and passes the socket or the error to undici's callback. */
export async function connectSocket(
  endpoint: Pick<Endpoint, 'connect'>,
  signal: AbortSignal,
  callback: (...outcome: [error: Error, socket: null] | [error: null, socket: Socket]) => void,
): Promise<void> {
  let socket: Socket;
  try {
    socket = await endpoint.connect(signal);
    // Reject a closed socket, with which undici blocks the event loop forever. An endpoint may have opened it earlier.
    if (socket.destroyed) throw new Error('The connection has closed');
  } catch (error) {
    callback(toError(error), null);
    return;
  }
  callback(null, socket);
}
