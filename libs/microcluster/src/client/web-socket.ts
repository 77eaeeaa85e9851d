/** Opens a WebSocket over the same transport as requests. undici implements the protocol. */
import type { Socket } from 'node:net';
import { addAbortHandler, removeAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import type { Dispatcher, WebSocket } from 'undici';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import type { Endpoint } from './endpoint.js';
import {
  DEFAULT_TIMEOUT_MS,
  describeFailure,
  pathOf,
  startDeadline,
  urlOf,
  userAgentOf,
  type Exchange,
  type RequestOptions,
} from './exchange.js';
import { connectSocket, originOf } from './http-connection.js';
import { readEnvelope } from './read-envelope.js';

/** Options for opening a WebSocket. */
export interface WebSocketOptions extends RequestOptions {
  /** The subprotocols that the caller supports, in order of preference. */
  readonly protocols?: readonly string[];
}

/** The maximum number of bytes to read from the response to a rejected upgrade. */
const MAX_ERROR_BODY_BYTES = 64 * 1024;

/**
 * Opens a WebSocket.
 *
 * @throws MicroclusterClientError if the daemon rejects the upgrade or is unreachable
 */
export async function openWebSocket(
  endpoint: Endpoint,
  exchange: Exchange,
  protocols: readonly string[] = [],
): Promise<WebSocket> {
  const deadline = startDeadline(exchange.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  const signal = anySignal(deadline.signal, exchange.signal);
  const undici = await import('undici');

  let connection: Socket | undefined;
  const client = new undici.Client(originOf(endpoint), {
    connect: (_options, callback) =>
      void connectSocket(endpoint, signal, (...outcome) => {
        connection = outcome[1] ?? undefined;
        callback(...outcome);
      }),
    headersTimeout: 0,
    bodyTimeout: 0,
  });
  const end = () => {
    deadline.clear();
    removeAbortHandler(signal, end);
    connection?.destroy();
    client.destroy().catch(() => undefined);
  };
  try {
    const handshake = new HandshakeMonitor(endpoint, urlOf(endpoint, exchange));
    const opened = new undici.WebSocket(`ws://daemon${pathOf(endpoint, exchange)}`, {
      protocols: [...protocols],
      dispatcher: client.compose((dispatch) => handshake.watch(dispatch)),
      headers: { ...endpoint.headers, ...exchange.headers, 'user-agent': userAgentOf(exchange) },
    });
    opened.addEventListener('close', end, { once: true });
    addAbortHandler(signal, end);
    if (signal.aborted) end();
    await new Promise<void>((resolve, reject) => {
      opened.addEventListener('open', () => resolve(), { once: true });
      opened.addEventListener('error', ({ error }) => reject(handshake.reason ?? error), {
        once: true,
      });
    });
    deadline.clear();
    return opened;
  } catch (error) {
    end();
    throw describeFailure(error, endpoint, exchange, deadline.signal);
  }
}

/** Records why the handshake failed, which undici's WebSocket does not expose. */
class HandshakeMonitor {
  /** The error, or `undefined` if there has been none. */
  reason: unknown;

  constructor(
    private readonly endpoint: Endpoint,
    private readonly url: string,
  ) {}

  /** Intercepts the handshake request, and sets its `Host` header. */
  watch(dispatch: Dispatcher['dispatch']): Dispatcher['dispatch'] {
    return (options, handler) => {
      const headers = { ...headersOf(options), host: this.endpoint.host };
      return dispatch({ ...options, headers }, this.#listen(handler));
    };
  }

  #listen(handler: Dispatcher.DispatchHandler): Dispatcher.DispatchHandler {
    const chunks: Buffer[] = [];
    let size = 0;
    let status = 0;
    let statusText = '';
    const fail = (controller: Dispatcher.DispatchController) => {
      try {
        const text = Buffer.concat(chunks).toString('utf8');
        readEnvelope({ status, statusText, text }, this.url);
        this.reason = new Error(`${this.endpoint.label} responded without opening a WebSocket`);
      } catch (error) {
        this.reason = error;
      }
      const failure =
        this.reason instanceof Error ? this.reason : new Error('The upgrade was rejected');
      handler.onResponseError?.(controller, failure);
    };
    return {
      onRequestStart: (controller, context) => handler.onRequestStart?.(controller, context),
      onRequestUpgrade: (controller, statusCode, headers, socket) =>
        handler.onRequestUpgrade?.(controller, statusCode, headers, socket),
      onResponseStart: (_controller, statusCode, _headers, statusMessage) => {
        status = statusCode;
        statusText = statusMessage ?? '';
      },
      onResponseData: (_controller, chunk) => {
        size += chunk.length;
        if (size <= MAX_ERROR_BODY_BYTES) chunks.push(chunk);
      },
      onResponseEnd: fail,
      onResponseError: (controller, error) => {
        this.reason ??= error;
        handler.onResponseError?.(controller, error);
      },
    };
  }
}

/** The headers of a dispatch, which undici's WebSocket passes as an object. */
function headersOf({ headers }: Dispatcher.DispatchOptions): Record<string, unknown> {
  return typeof headers === 'object' && headers !== null ? { ...headers } : {};
}
