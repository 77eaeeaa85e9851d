/** The HTTP server of a public listener. Its connections behave as they would on the application's own server. */
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Duplex } from 'node:stream';
import type { FastifyServerOptions } from 'fastify';
import {
  enforceTimeouts,
  overrideUpgrade,
  releaseUpgradesAfterHeaders,
} from '../../compat/node/http-server.js';
import type { ApplicationServer, RequestSink } from './listener-adapter.js';
import { limitPipelining, MAX_QUEUED_PUBLIC } from './pipelining.js';
import { RoutedRequest } from './request-observer.js';

/** Creates an HTTP server that never listens, has the settings of `application`, and passes its requests to `sink`. */
export function createPublicHttpServer(application: ApplicationServer, sink: RequestSink): Server {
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
    limitPipelining(MAX_QUEUED_PUBLIC, (request, response) => sink.dispatch(request, response)),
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
  releaseUpgradesAfterHeaders(server);
  enforceTimeouts(server);
  return server;
}

/** Applies the limits that Fastify would apply to a server that it had created itself. */
export function applyFastifyLimits(server: Server, limits: FastifyServerOptions): void {
  server.keepAliveTimeout = limits.keepAliveTimeout ?? server.keepAliveTimeout;
  server.requestTimeout = limits.requestTimeout ?? server.requestTimeout;
  server.setTimeout(limits.connectionTimeout);
  if (typeof limits.maxRequestsPerSocket === 'number' && limits.maxRequestsPerSocket > 0) {
    server.maxRequestsPerSocket = limits.maxRequestsPerSocket;
  }
}
