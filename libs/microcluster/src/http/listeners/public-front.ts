/** The HTTP side of a public listener: connections behave as those of the application's own server would. */
import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import type { Duplex } from 'node:stream';
import type { FastifyServerOptions } from 'fastify';
import { enforceTimeouts, overrideUpgrade } from '../../compat/node/http-server.js';
import type { RequestSink } from './http-front.js';
import { RoutedRequest } from './request-observer.js';

/**
 * The server that Fastify and Nest know as the application's. It does not listen; it is told of what happens on public
 * listeners, so that whoever listens to its events (gateways, Socket.IO, plugins) works as in any Nest application.
 */
export interface ApplicationServer {
  readonly http: Server;
  /** What it was made with. */
  readonly options: ServerOptions;
  /** @deprecated Use `MicroclusterAdapter.dispatch()`. */
  dispatch(request: IncomingMessage, response: ServerResponse): void;
  /**
   * The HTTP status with which a public server would reject an upgrade, if any.
   *
   * @deprecated `MicroclusterAdapter.dispatchUpgrade()` makes this check.
   */
  refusalOfUpgrade(request: IncomingMessage): number | undefined;
}

/** Creates an HTTP server that never listens, has the settings of `application`, and passes its requests to `sink`. */
export function createPublicFront(application: ApplicationServer, sink: RequestSink): Server {
  const { http, options } = application;

  class PublicRequest extends RoutedRequest {
    parsedAsUpgrade = false;
  }
  // As in plain Node, an upgrade is an ordinary request unless the application subscribes to upgrades.
  overrideUpgrade(
    PublicRequest,
    (request, parsedAsUpgrade) =>
      parsedAsUpgrade && (request.method === 'CONNECT' || http.listenerCount('upgrade') > 0),
  );

  const server = createServer(
    { ...options, IncomingMessage: PublicRequest },
    (request: IncomingMessage, response: ServerResponse) => {
      sink.dispatch(request, response);
    },
  );
  server.keepAliveTimeout = http.keepAliveTimeout;
  server.headersTimeout = http.headersTimeout;
  server.requestTimeout = http.requestTimeout;
  server.maxRequestsPerSocket = http.maxRequestsPerSocket;
  server.maxHeadersCount = http.maxHeadersCount;
  server.setTimeout(http.timeout);
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    sink.dispatchUpgrade(request, socket, head);
  });
  server.on('clientError', (error: Error, socket: Duplex) => {
    http.emit('clientError', error, socket);
  });
  enforceTimeouts(server);
  return server;
}

/** The limits that Fastify gives to a server of its own. */
export function limitServer(server: Server, limits: FastifyServerOptions): void {
  server.keepAliveTimeout = limits.keepAliveTimeout ?? server.keepAliveTimeout;
  server.requestTimeout = limits.requestTimeout ?? server.requestTimeout;
  server.setTimeout(limits.connectionTimeout);
  if (typeof limits.maxRequestsPerSocket === 'number' && limits.maxRequestsPerSocket > 0) {
    server.maxRequestsPerSocket = limits.maxRequestsPerSocket;
  }
}
