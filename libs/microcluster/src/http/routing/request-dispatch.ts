/**
 * Takes every request of every listener to whoever serves it: the Core API, the application's router, or nobody. Upgrades
 * come to `upgrade-dispatch.ts`.
 */
import type { IncomingMessage, Server as HttpServer, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Logger } from '@nestjs/common';
import type { FastifyInstance } from 'fastify';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { answerError, answerSuccess } from '../../protocol/raw-answer.js';
import type { DaemonView } from '../access/daemon-view.js';
import { UNIX_LISTENER } from '../access/listener-names.js';
import { setRequestContext } from '../access/request-context.js';
import type { CoreRouter } from '../core-routes/core-router.js';
import { endAfterAnswer } from '../listeners/detached-answer.js';
import {
  INJECTED,
  listenerOf,
  markRequest,
  type ListenerIdentity,
} from '../listeners/listener-identity.js';
import { noteRoute, observeRequest, type RequestObserver } from '../listeners/request-observer.js';
import { isCorePath, requestTarget } from '../listeners/request-target.js';
import { UpgradableRequest } from '../listeners/upgradable-request.js';
import { establishContext, plainContext } from './establish-context.js';
import { refusalOfGateway, type GatewayRoute, type Gateways } from './gateways.js';
import { answerUnavailable } from './plain-answer.js';
import type { RouteRegistry } from './route-registry.js';
import type { OrdinaryRequests } from './upgrade-dispatch.js';

/** What `GET /` answers on every listener, by any method (protocol.md, "Paths"). */
const ROOT_ANSWER = ['/1.0'];

/** Fastify's own entry. */
export type Routing = (request: IncomingMessage, response: ServerResponse) => void;

/** Answers a request that nobody can serve. */
type Refusal = (response: ServerResponse, error: unknown) => unknown;

/** Between whom requests are divided. */
export interface DispatchDeps {
  readonly core: CoreRouter;
  /** The application's routes. */
  readonly routes: Pick<RouteRegistry, 'hasPath' | 'matches'>;
  /** Name of the public server, the first if there are several; `undefined` where there is none. */
  readonly publicServer: () => string | undefined;
  readonly gateways: Gateways;
  /** Whether a public server answers now. */
  readonly isOpenTo: (server: string) => boolean;
  readonly instance: Pick<FastifyInstance, 'ready'>;
  readonly routing: Routing;
  /** Fastify's server, which only a test listens on. */
  readonly ownServer: HttpServer;
  /** Whether connections to that server count as the control socket, from loopback. */
  readonly trustsOwnServer: () => boolean;
  readonly view: () => DaemonView;
  /** The same, as the routes and gateways of the application see it. */
  readonly viewOfRoutes: () => DaemonView;
}

export class RequestDispatch implements OrdinaryRequests {
  private readonly logger = new Logger('MicroclusterAdapter');
  private observer: RequestObserver | undefined;
  private routesComplete = false;
  private readiness: Promise<unknown> | undefined;
  isReady = false;
  private isClosed = false;
  /** Requests that a gateway could have answered, and left to the application if they come again. */
  private readonly offered = new WeakSet<IncomingMessage>();

  constructor(private readonly deps: DispatchDeps) {}

  /** Whether a test may listen on the application's own server, as tests of any Nest application do. */
  get mayListen(): boolean {
    return this.deps.publicServer() !== undefined && this.deps.trustsOwnServer();
  }

  get isWaiting(): boolean {
    return !this.isReady && this.routesComplete;
  }

  /** Tells `observer` of every request that is over; upgraded connections are none. */
  observe(observer: RequestObserver): void {
    this.observer = observer;
  }

  /** The application has added its last route: its router may be completed with the next request. */
  completeRoutes(): void {
    this.routesComplete = true;
  }

  /** The application answers no more; the Core API does. */
  close(): void {
    this.isClosed = true;
  }

  /** A request that a listener has parsed. */
  handle(request: IncomingMessage, response: ServerResponse): void {
    if (this.offered.has(request)) {
      this.route(request, response);
      return;
    }
    const listener = listenerOf(request) ?? this.ownListener(request);
    if (listener === undefined) {
      answerError(response, new MicroclusterError('NOT_FOUND', {}));
      return;
    }
    if (listener.draining.aborted || this.deps.view().isShuttingDown()) {
      response.setHeader('Connection', 'close');
    }
    if (this.observer) observeRequest(request, response, listener.name, this.observer);
    if (listener.isPublic === true) {
      this.handlePublic(request, response, listener);
      return;
    }
    const { core, routes, gateways, view } = this.deps;
    const target = requestTarget(request);
    const context = establishContext(request, target, listener, view());
    setRequestContext(request, context);
    const gateway = gateways.findPolled(request, listener);
    if (isCorePath(target.path)) {
      void core.handle(request, response, target, context, view());
    } else if (this.isClosed) {
      answerError(response, new MicroclusterError('SHUTTING_DOWN', {}));
    } else if (gateway !== undefined) {
      this.offerToGateway(gateway, request, response);
    } else if (target.path === '/' && !routes.hasPath('/', listener.name)) {
      noteRoute(request, '/');
      answerSuccess(response, ROOT_ANSWER);
    } else {
      this.route(request, response);
    }
  }

  /** See {@link ApplicationServer.refusalOfUpgrade}. */
  refusalOfPublicUpgrade(request: IncomingMessage): number | undefined {
    const listener = listenerOf(request);
    if (listener === undefined) return 404;
    setRequestContext(request, plainContext(listener, false));
    const { gateways, isOpenTo } = this.deps;
    if (gateways.isElsewhere(request, listener)) return 404;
    return this.isReady && isOpenTo(listener.name) ? undefined : 503;
  }

  /** See {@link ApplicationServer.dispatch}. */
  dispatchPublic(request: IncomingMessage, response: ServerResponse): void {
    const { gateways, isOpenTo, ownServer } = this.deps;
    const listener = listenerOf(request);
    if (listener !== undefined && gateways.isElsewhere(request, listener)) {
      this.handle(request, response);
    } else if (
      listener !== undefined &&
      gateways.findPolled(request, listener) !== undefined &&
      !isOpenTo(listener.name)
    ) {
      answerUnavailable(response);
    } else ownServer.emit('request', request, response);
  }

  /**
   * A request that no socket carried. It counts as one of the control socket, or of a public server where there is one
   * and the control socket does not serve the path.
   */
  handleInjected(request: IncomingMessage, response: ServerResponse): void {
    const handle = () => {
      markRequest(request, this.listenerOfTests(request));
      this.handle(request, response);
    };
    if (this.isWaiting) void this.onceReady(response, handle);
    else handle();
  }

  /**
   * A request that a plugin routes by Fastify's `routing`, as `@fastify/websocket` does with the upgrades it is
   * given. Whether the plugin ends the connection of one that is refused depends on who refuses it: a hook that
   * runs before the plugin's own, such as the access decision, leaves it open.
   *
   * In tests, upgrades also come in on the application's own server, and by `injectWS` without any socket.
   */
  routeFromPlugin(request: IncomingMessage, response: ServerResponse): void {
    if (listenerOf(request) === undefined) {
      if (Reflect.get(request, 'socket') === undefined) this.handleInjected(request, response);
      else this.handle(request, response);
      return;
    }
    const isUpgrade = request instanceof UpgradableRequest && request.upgrade;
    if (isUpgrade && response.socket !== null) endAfterAnswer(response, response.socket);
    this.deps.routing(request, response);
  }

  /** Socket.IO listens for the requests of that server, too, and passes on what it does not answer. */
  private offerToGateway(
    gateway: GatewayRoute,
    request: IncomingMessage,
    response: ServerResponse,
  ): void {
    const refusal = refusalOfGateway(gateway, request, this.deps.viewOfRoutes());
    if (refusal !== undefined) {
      answerError(response, refusal);
      return;
    }
    this.offered.add(request);
    this.deps.ownServer.emit('request', request, response);
  }

  /**
   * On a public server nothing of the framework's is in the way of a request, but that its caller is a stranger to the
   * cluster.
   */
  private handlePublic(
    request: IncomingMessage,
    response: ServerResponse,
    server: ListenerIdentity,
  ): void {
    setRequestContext(request, plainContext(server, false));
    if (this.isClosed) answerUnavailable(response);
    else this.route(request, response, answerUnavailable);
  }

  /**
   * Routes among the user's controllers, which must wait until all their hooks are in place.
   *
   * @param refuse answers when they are not, or never will be
   */
  private route(
    request: IncomingMessage,
    response: ServerResponse,
    refuse: Refusal = answerError,
  ): void {
    if (this.isReady) {
      this.deps.routing(request, response);
    } else if (this.routesComplete) {
      void this.onceReady(
        response,
        () => {
          this.deps.routing(request, response);
        },
        refuse,
      );
    } else refuse(response, new MicroclusterError('NOT_READY', {}));
  }

  /** Runs `action` once the router is complete; answers with what went wrong when it cannot be completed. */
  private async onceReady(
    response: ServerResponse,
    action: () => void,
    refuse: Refusal = answerError,
  ): Promise<void> {
    try {
      await this.ready();
      action();
    } catch (error) {
      refuse(response, error);
    }
  }

  /**
   * Completes the application's router, with the routes of all plugins.
   *
   * @throws MicroclusterError `APPLICATION_INCOMPLETE` when a plugin cannot be loaded
   */
  async ready(): Promise<void> {
    this.readiness ??= this.loadPlugins();
    await this.readiness;
    this.isReady = true;
  }

  private async loadPlugins(): Promise<void> {
    try {
      await this.deps.instance.ready();
    } catch (cause) {
      this.logger.error(cause);
      throw new MicroclusterError('APPLICATION_INCOMPLETE', {}, { cause });
    }
  }

  /** Connections to Fastify's own server, which only a test listens on. */
  private ownListener(request: IncomingMessage): ListenerIdentity | undefined {
    const { ownServer, trustsOwnServer } = this.deps;
    const isOwn = Reflect.get(request.socket, 'server') === ownServer;
    if (!isOwn || !trustsOwnServer() || !isLoopback(request.socket)) return undefined;
    const listener = this.listenerOfTests(request);
    markRequest(request, listener);
    return listener;
  }

  private listenerOfTests(request: IncomingMessage): ListenerIdentity {
    const { routes, publicServer } = this.deps;
    const server = publicServer();
    const { path } = requestTarget(request);
    return server === undefined || isCorePath(path) || routes.matches(path, UNIX_LISTENER)
      ? INJECTED
      : { ...INJECTED, name: server, isPublic: true };
  }
}

/** Whether the connection comes from this machine. */
function isLoopback(socket: Socket): boolean {
  const address = socket.remoteAddress;
  // A unix socket has no address.
  if (address === undefined) return !socket.destroyed;
  return address === '::1' || /^(?:::ffff:)?127\./.test(address);
}
