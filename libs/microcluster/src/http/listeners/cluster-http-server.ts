/**
 * The HTTP server of a cluster listener. It parses requests and enforces limits on connections that the listener
 * accepts.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { enforceTimeouts, releaseUpgradesAfterHeaders } from '../../compat/node/http-server.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { errorEnvelope } from '../../protocol/envelope.js';
import { respondWithError } from '../../protocol/raw-response.js';
import { endLingering, lingerOnClose } from './lingering-close.js';
import type { RequestSink } from './listener-adapter.js';
import type { ListenerLimits } from './listener-limits.js';
import { serveInOrder } from './pipelining.js';
import { UpgradableRequest } from './upgradable-request.js';

/** Creates an HTTP server that never listens. Pass connections to it with `emit('connection')`. */
export function createClusterHttpServer(sink: RequestSink, limits: ListenerLimits): Server {
  const server = createServer(
    {
      IncomingMessage: UpgradableRequest,
      headersTimeout: limits.headersTimeoutMs,
      requestTimeout: limits.requestTimeoutMs,
      keepAliveTimeout: limits.keepAliveTimeoutMs,
      maxHeaderSize: limits.maxHeaderBytes,
      connectionsCheckingInterval: limits.checkIntervalMs,
      // Disable Node's check of the Host header, because its response has no body.
      requireHostHeader: false,
    },
    serveInOrder((request, response) => {
      lingerOnClose(request);
      if (isWithoutHost(request)) rejectRequest(response, 400, NO_HOST);
      else sink.dispatch(request, response);
    }),
  );
  server.on('checkExpectation', (request: IncomingMessage, response: ServerResponse) => {
    lingerOnClose(request);
    rejectRequest(response, 417, UNKNOWN_EXPECTATION);
  });
  const onUpgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    sink.dispatchUpgrade(request, socket, head);
  };
  server.on('upgrade', onUpgrade);
  server.on('connect', onUpgrade);
  server.on('clientError', onClientError);
  releaseUpgradesAfterHeaders(server);
  enforceTimeouts(server);
  return server;
}

const NO_HOST =
  "The request has no Host header, which HTTP/1.1 requires. Send the server's address in the Host header";
const UNKNOWN_EXPECTATION =
  'The request has an unsupported Expect header. Send "Expect: 100-continue", or omit the header';

/** Whether the request lacks the Host header that HTTP/1.1 requires (RFC 9112, 3.2). */
function isWithoutHost(request: IncomingMessage): boolean {
  return request.httpVersion === '1.1' && request.headers.host === undefined;
}

/** Rejects a request without dispatching it, and closes its connection. */
function rejectRequest(response: ServerResponse, status: number, reason: string): void {
  response.setHeader('Connection', 'close');
  respondWithError(response, new MicroclusterError('BAD_REQUEST', { reason }, { status }));
}

/** Matches a request line, to extract a method that Node's parser does not recognize. */
const REQUEST_LINE = /^([!#$%&'*+\-.^_`|~\w]{1,64}) \S+ HTTP\/1\.[01]\r?\n/;

/** Responds to a request that is malformed or has timed out. */
function onClientError(error: Error & { code?: string; rawPacket?: Buffer }, socket: Duplex): void {
  if (error.code === 'ECONNRESET' || !socket.writable) {
    socket.destroy();
    return;
  }
  const [status, phrase, text] = describeClientError(error.code, error.rawPacket);
  const body = errorEnvelope(status, text);
  const rawResponse =
    `HTTP/1.1 ${status} ${phrase}\r\nConnection: close\r\nContent-Type: application/json\r\n` +
    `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
  if (status === 408) {
    socket.end(rawResponse, () => {
      socket.destroy();
    });
  } else endLingering(socket, rawResponse);
}

function describeClientError(
  code: string | undefined,
  received: Buffer | undefined,
): readonly [number, string, string] {
  const method = REQUEST_LINE.exec(received?.toString('latin1') ?? '')?.[1];
  if (code === 'HPE_INVALID_METHOD' && method !== undefined) {
    // An unknown method gets a 404 on every path (protocol.md, "Order of checks").
    return [404, 'Not Found', `Method '${method}' not found`];
  }
  switch (code) {
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return [408, 'Request Timeout', 'The request did not arrive in time'];
    case 'HPE_HEADER_OVERFLOW':
      return [431, 'Request Header Fields Too Large', 'The headers of the request are too large'];
    default:
      return [400, 'Bad Request', 'The request is not valid HTTP'];
  }
}
