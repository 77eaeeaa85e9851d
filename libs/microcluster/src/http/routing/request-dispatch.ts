/** The path of every request, from its listener to its handler. The steps are numbered in the order in which they run. */
import type { IncomingMessage, Server as HttpServer, ServerResponse } from 'node:http';
import { respondDetached } from '../../compat/node/detached-response.js';
import { emitRequest } from '../../compat/opentelemetry/server-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { witnessRejection } from '../../errors/witness-rejection.js';
import { respondWithError, respondWithSuccess } from '../../protocol/raw-response.js';
import type { DaemonViews } from '../access/daemon-view.js';
import { wrongMemberError } from '../access/forwarding.js';
import { recordHandshake } from '../access/gateway-clients.js';
import { MANAGEMENT_LISTENER } from '../access/listener-names.js';
import { requestContext, setRequestContext } from '../access/request-context.js';
import type { CoreRouter } from '../core-router/core-router.js';
import { listenerOf, type ListenerIdentity } from '../listeners/listener-identity.js';
import {
  recordRoute,
  observeRequest,
  type RequestObserver,
} from '../listeners/request-observer.js';
import { isCorePath, requestTarget, type RequestTarget } from '../listeners/request-target.js';
import type { ApplicationRouter } from './application-router.js';
import { establishContext, plainContext } from './establish-context.js';
import type { Gateways } from './gateways.js';
import type { ManagementDispatch } from './management-dispatch.js';
import { sendUnavailable } from './public-responses.js';
import type { RouteGate } from './route-gate.js';
import type { RouteRegistry } from './route-registry.js';
import { Upgrade, type UpgradeDispatch } from './upgrade-dispatch.js';

/** The response to `/` on a cluster listener, for any method (protocol.md, "Paths"). */
const ROOT_RESPONSE = ['/1.0'];

export interface RequestDispatchDeps {
  readonly views: DaemonViews;
  readonly upgrades: UpgradeDispatch;
  readonly core: CoreRouter;
  readonly management: ManagementDispatch;
  readonly gateways: Gateways;
  readonly routes: Pick<RouteRegistry, 'hasPath'>;
  readonly gate: Pick<RouteGate, 'isOpenTo'>;
  /** The application's HTTP server. A `request` event that Socket.IO does not handle ends in `route()`. */
  readonly applicationServer: HttpServer;
  readonly router: ApplicationRouter;
}

export class RequestDispatch {
  /** Notified of each completed request. Upgrade requests are not reported. */
  observer: RequestObserver | undefined;

  constructor(private readonly deps: RequestDispatchDeps) {}

  /**
   * The entry point for all requests: ordinary, upgrade and injected.
   *
   * @param output the response, or the socket of an upgrade request
   */
  dispatch(request: IncomingMessage, output: ServerResponse | Upgrade): void {
    // 1. Find the listener. A request without one reaches no handler.
    const listener = listenerOf(request);
    if (listener === undefined) {
      if (output instanceof Upgrade) respondDetached(request, output.socket, sendNotFound);
      else sendNotFound(output);
      return;
    }

    // 2. Authenticate the caller. A public server trusts no caller, and skips steps 4 to 6.
    if (output instanceof Upgrade) this.recordHandshake(request, listener);
    if (listener.isPublic === true) {
      setRequestContext(request, plainContext(listener, false));
      if (output instanceof Upgrade) this.deps.upgrades.servePublic(output, listener);
      else this.servePublic(request, output, listener);
      return;
    }
    // The management server authenticates by credential instead, has no upgrades, and skips all further steps.
    if (listener.name === MANAGEMENT_LISTENER) {
      setRequestContext(request, plainContext(listener, false));
      if (output instanceof Upgrade) respondDetached(request, output.socket, sendNotFound);
      else {
        this.track(request, output, listener);
        this.deps.management.serve(request, output, this.deps.views.core);
      }
      return;
    }
    const target = requestTarget(request);
    setRequestContext(request, establishContext(request, target, listener, this.deps.views.core));

    // 3. Hand an upgrade to its handler. If there is none, continue as with an ordinary request.
    if (output instanceof Upgrade) {
      this.deps.upgrades.serveCluster(output, listener, target, (response) => {
        this.serveCluster(request, response, listener, target);
      });
    } else this.serveCluster(request, output, listener, target);
  }

  private serveCluster(
    request: IncomingMessage,
    response: ServerResponse,
    listener: ListenerIdentity,
    target: RequestTarget,
  ): void {
    const { views, core, gateways, routes, applicationServer, router } = this.deps;
    this.track(request, response, listener);

    // 4. Serve the Core API. It has a separate router, so that the application cannot affect it.
    if (isCorePath(target.path)) {
      void core.handle(request, response, target, requestContext(request), views.core);
      return;
    }

    // 5. Reject everything else after the application has closed.
    if (router.isClosed) {
      respondWithError(response, new MicroclusterError('SHUTTING_DOWN', {}));
      return;
    }

    // 6. Serve `/`, unless the application does.
    const gateway = gateways.findSocketIo(request, listener);
    if (gateway === undefined && target.path === '/' && !routes.hasPath('/', listener.name)) {
      recordRoute(request, '/');
      respondWithSuccess(response, ROOT_RESPONSE);
      return;
    }

    if (views.application.isWitness === true) {
      respondWithError(response, witnessRejection());
      return;
    }

    // 7. Offer the request to Socket.IO, if it is for a gateway that the caller may use.
    if (gateway !== undefined) {
      this.recordHandshake(request, listener);
      // Only a WebSocket can be forwarded, and not a long poll.
      const rejection =
        gateways.accessError(request, views.application) ??
        wrongMemberError(target.query, views.application.name?.());
      if (rejection === undefined) emitRequest(applicationServer, request, response);
      else respondWithError(response, rejection);
      return;
    }

    this.route(request, response, listener);
  }

  /**
   * Step 7 on a public server. As in plain Nest, all subscribers of the application's server see the request. They are
   * bypassed for injected requests, as in Fastify, and if Socket.IO would serve a gateway of another listener.
   */
  private servePublic(
    request: IncomingMessage,
    response: ServerResponse,
    listener: ListenerIdentity,
  ): void {
    const { views, gateways, gate, applicationServer } = this.deps;
    if (views.application.isWitness === true) sendUnavailable(response);
    else if (listener.isSimulated === true || gateways.isOnOtherListener(request, listener)) {
      this.route(request, response, listener);
    } else if (gateways.findSocketIo(request, listener) === undefined) {
      emitRequest(applicationServer, request, response);
    } else if (gate.isOpenTo(listener.name)) {
      this.recordHandshake(request, listener);
      emitRequest(applicationServer, request, response);
    } else sendUnavailable(response);
  }

  /** Lets the guards of a gateway repeat step 2 for each message of the client that this request connects. */
  private recordHandshake(request: IncomingMessage, listener: ListenerIdentity): void {
    recordHandshake(request, () =>
      establishContext(request, requestTarget(request), listener, this.deps.views.core),
    );
  }

  /** 8. Pass the request to Fastify, where `RouteGate` checks access before any middleware runs. */
  route(request: IncomingMessage, response: ServerResponse, listener: ListenerIdentity): void {
    const { router } = this.deps;
    if (listener.isPublic !== true) {
      router.route(request, response, respondWithError);
      return;
    }
    // Tracked this late so that the long polls of public Socket.IO clients do not appear in the request metrics.
    this.track(request, response, listener);
    if (router.isClosed) sendUnavailable(response);
    else router.route(request, response, sendUnavailable);
  }

  /** Reports the request to the observer, and disables keep-alive during a graceful shutdown. */
  private track(
    request: IncomingMessage,
    response: ServerResponse,
    listener: ListenerIdentity,
  ): void {
    if (listener.draining.aborted || this.deps.views.core.isShuttingDown()) {
      response.setHeader('Connection', 'close');
    }
    if (this.observer) observeRequest(request, response, listener.name, this.observer);
  }
}

function sendNotFound(response: ServerResponse): void {
  respondWithError(response, new MicroclusterError('NOT_FOUND', {}));
}
