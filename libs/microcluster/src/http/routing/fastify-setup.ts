/** Configures Fastify for a daemon, and connects each way into Fastify to the request dispatch. */
import {
  createServer,
  type IncomingMessage,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import type { FastifyError, FastifyInstance, FastifyReply, FastifyServerOptions } from 'fastify';
import { patchInstance } from '../../compat/fastify/patch-instance.js';
import { closeAfterResponse } from '../../compat/node/detached-response.js';
import { isUpgrade } from '../../compat/node/http-server.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { respondWithError } from '../../protocol/raw-response.js';
import { checkedJsonParser } from '../core-router/json-text.js';
import { listenerOf } from '../listeners/listener-identity.js';
import { applyFastifyLimits } from '../listeners/public-http-server.js';
import { UpgradableRequest } from '../listeners/upgradable-request.js';
import type { ApplicationRouter } from './application-router.js';
import type { ControllerPlacements } from './controller-placements.js';
import { serializeInEnvelope } from './envelope-reply.js';
import { LOOKUP_CONSTRAINTS, withListenerConstraint } from './listener-constraint.js';
import type { RequestDispatch } from './request-dispatch.js';
import type { RouteGate } from './route-gate.js';
import type { TestRequests } from './test-requests.js';

export type FrameworkErrorHandler = NonNullable<FastifyServerOptions['frameworkErrors']>;

/**
 * Adds the listener constraint to the user's options, and creates the application's HTTP server without Fastify's
 * request handler. {@link connectFastify} subscribes to its requests.
 *
 * @param onPublicError responds to a malformed URL on a public server
 */
export function fastifyOptions(
  options: FastifyServerOptions,
  http: ServerOptions,
  onPublicError: FrameworkErrorHandler,
): FastifyServerOptions {
  return {
    ...options,
    routerOptions: {
      ...options.routerOptions,
      constraints: withListenerConstraint(options.routerOptions?.constraints),
    },
    serverFactory: (_handler, limits) => {
      const server = createServer(http);
      applyFastifyLimits(server, limits);
      return server;
    },
    frameworkErrors: (error, request, reply) => {
      if (listenerOf(request.raw)?.isPublic === true) onPublicError(error, request, reply);
      else sendFrameworkError(error, reply);
    },
  };
}

export interface FastifyDeps {
  readonly requests: RequestDispatch;
  readonly testRequests: TestRequests;
  readonly router: ApplicationRouter;
  readonly placements: ControllerPlacements;
  readonly gate: RouteGate;
}

/**
 * Installs the framework's hooks, and makes sure that no request reaches the router without being dispatched.
 *
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if this version of Fastify cannot be patched
 */
export function connectFastify(instance: FastifyInstance, deps: FastifyDeps): void {
  const { requests, testRequests, placements, gate } = deps;

  // A request with a listener has been dispatched, and Socket.IO has declined it. Only the last step remains.
  instance.server.on('request', (request, response) => {
    const listener = listenerOf(request);
    if (listener === undefined) testRequests.dispatchDirect(request, response);
    else requests.route(request, response, listener);
  });

  patchInstance(instance, {
    onInject: (request, response) => testRequests.dispatchInjected(request, response),
    onRouting: (request, response) => routeForPlugin(request, response, deps),
    wrapJsonParser: checkedJsonParser,
    lookupConstraints: LOOKUP_CONSTRAINTS,
  });

  instance.addHook('onRoute', (route) => {
    placements.place(route);
  });
  instance.addHook('onRequest', (request, reply, done) => {
    gate.pass(request, reply, done);
  });
  instance.addHook('preSerialization', (request, reply, payload, done) => {
    serializeInEnvelope(request, reply, payload);
    done(null, payload);
  });
}

/** Handles `fastify.routing()`, which `@fastify/websocket` calls for each upgrade that it receives. */
function routeForPlugin(
  request: IncomingMessage,
  response: ServerResponse,
  { testRequests, router }: FastifyDeps,
): void {
  if (listenerOf(request) === undefined) {
    // The plugin's `injectWS()` creates a request without a socket.
    const hasSocket = Reflect.get(request, 'socket') !== undefined;
    if (hasSocket) testRequests.dispatchDirect(request, response);
    else testRequests.dispatchInjected(request, response);
    return;
  }
  // The plugin leaves the connection open if an earlier hook than its own, such as the access check, rejects it.
  if (request instanceof UpgradableRequest && isUpgrade(request) && response.socket !== null) {
    closeAfterResponse(response, response.socket);
  }
  router.handler(request, response);
}

function sendFrameworkError(error: FastifyError, reply: FastifyReply): void {
  reply.hijack();
  if (error.statusCode !== 400) {
    respondWithError(reply.raw, error);
    return;
  }
  // The target of a CONNECT is `host:port`. Some versions of the router report it as a malformed URL.
  const code = reply.request.method === 'CONNECT' ? 'NOT_FOUND' : 'MALFORMED_URL';
  respondWithError(reply.raw, new MicroclusterError(code, {}, { cause: error }));
}
