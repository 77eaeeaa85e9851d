/** The Nest HTTP adapter of a daemon. It serves one application and the Core API on many listeners. */
import type { IncomingMessage, ServerResponse, ServerOptions } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Type } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import type {
  FastifyInstance,
  FastifyRequest,
  FastifyServerOptions,
  InjectOptions,
  LightMyRequestChain,
  LightMyRequestResponse,
} from 'fastify';
import { injectRequest } from '../../compat/fastify/inject-request.js';
import { unpatchedRouting } from '../../compat/fastify/patch-instance.js';
import { inheritAdapterName } from '../../compat/nest/adapter-name.js';
import { gatewayOptions } from '../../compat/nest/gateways.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Placement } from '../access/access-metadata.js';
import type { AccessRule } from '../access/access-rule.js';
import { DETACHED_VIEW, type DaemonView, type DaemonViews } from '../access/daemon-view.js';
import type { Authorizer } from '../authorization/authorizer.js';
import { coreRoutesOf, type CoreRouteDefinition } from '../core-router/core-route.js';
import { CoreRouter, type ProxyRequest } from '../core-router/core-router.js';
import type { OnCoreUpgrade } from '../core-router/core-upgrades.js';
import type { ApplicationServer } from '../listeners/listener-adapter.js';
import type { RequestObserver } from '../listeners/request-observer.js';
import type { OnTunnel } from '../listeners/tunnel.js';
import { ApplicationRouter } from './application-router.js';
import { ControllerPlacements } from './controller-placements.js';
import { envelopeFor, isEnvelopable, sendEnvelope, usesEnvelope } from './envelope-reply.js';
import { connectFastify, fastifyOptions } from './fastify-setup.js';
import { Gateways } from './gateways.js';
import { jsonRoute, registryEntryOf, type JsonRoute } from './json-route.js';
import { ManagementDispatch, type ManagementSite } from './management-dispatch.js';
import { isFastifyReply, rawErrorBody, replyStatus, withoutImpliedCreated } from './nest-reply.js';
import { rejectMalformedUrl } from './public-responses.js';
import { rejectOverload, type OverloadPolicy } from './reject-overload.js';
import { RequestDispatch } from './request-dispatch.js';
import { publicServerOf, ruleOfRequest } from './route-access.js';
import { RouteGate, type RouteLabels } from './route-gate.js';
import type { ServedRoutes } from './route-registry.js';
import type { ResolvedPlacement, ServerDefinition } from './server-placements.js';
import { TestRequests } from './test-requests.js';
import { Upgrade, UpgradeDispatch, type ProxyWebSocket } from './upgrade-dispatch.js';

/** Fastify's options, except for those that would create a server in addition to the daemon's listeners. */
export type MicroclusterAdapterOptions = Omit<
  FastifyServerOptions,
  'serverFactory' | 'http2' | 'https' | 'frameworkErrors'
> & {
  /** Options for Node's HTTP server, such as `maxHeaderSize`. They apply only to public servers. */
  readonly http?: ServerOptions;
  /** Responds to a request with a malformed URL. It applies only to public servers. */
  readonly frameworkErrors?: NonNullable<FastifyServerOptions['frameworkErrors']>;
  /**
   * Treats loopback connections to `app.getHttpServer()`, which supertest listens on, as connections to the control
   * socket. Default: true under a test runner, but never with `runDaemon`.
   */
  readonly trustOwnServer?: boolean;
};

/** Derived from Nest's adapter, which has its own copy of Fastify if the application installs a newer one. */
type AdapterResponse = Parameters<FastifyAdapter['reply']>[0];
type AdapterReply = ReturnType<FastifyAdapter['reply']>;

/**
 * Serves one Nest application on all listeners of a daemon. Methods marked as internal are called by
 * `MicroclusterModule`, and applications do not need them.
 *
 * @example
 * const app = await NestFactory.create(AppModule, new MicroclusterAdapter());
 * await app.init();
 */
export class MicroclusterAdapter extends FastifyAdapter {
  private readonly views: DaemonViews = { core: DETACHED_VIEW, application: DETACHED_VIEW };
  private readonly core = new CoreRouter();
  private readonly management = new ManagementDispatch(this.core);
  private readonly gateways = new Gateways();
  private readonly placements = new ControllerPlacements();
  private readonly gate: RouteGate;
  private readonly router: ApplicationRouter;
  private readonly upgrades: UpgradeDispatch;
  private readonly requests: RequestDispatch;
  private readonly testRequests: TestRequests;
  private beforeCloseListener: (() => void) | undefined;
  /**
   * The server whose settings public listeners copy.
   *
   * @internal
   */
  readonly application: ApplicationServer;

  /** @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if the installed version of Fastify is not supported */
  constructor(options: MicroclusterAdapterOptions = {}) {
    const { trustOwnServer, http = {}, frameworkErrors, ...otherOptions } = options;
    super(
      fastifyOptions(otherOptions, http, (error, request, reply) => {
        if (frameworkErrors === undefined) rejectMalformedUrl(this, error, request, reply);
        else Reflect.apply(frameworkErrors, this.instance, [error, request, reply]);
      }),
    );
    const { views, core, gateways, placements } = this;
    const instance: FastifyInstance = this.instance;
    const applicationServer = instance.server;
    const gate = new RouteGate(placements, () => views.application);
    const router = new ApplicationRouter(instance, unpatchedRouting(instance));
    const shared = { views, core, gateways, gate, applicationServer, router };
    const upgrades = new UpgradeDispatch({ ...shared, instance });
    const requests = new RequestDispatch({
      ...shared,
      upgrades,
      management: this.management,
      routes: placements.registry,
    });
    const testRequests = new TestRequests({
      applicationServer,
      trustOwnServer,
      placements,
      router,
      requests,
    });
    connectFastify(instance, { requests, testRequests, router, placements, gate });

    this.gate = gate;
    this.router = router;
    this.upgrades = upgrades;
    this.requests = requests;
    this.testRequests = testRequests;
    this.application = { http: applicationServer, options: http };
  }

  /**
   * Places routes that belong to no Nest controller, such as a documentation page, on listeners by path prefix.
   * Without this, only public servers serve them.
   */
  assignPath(prefix: string, placement: Placement): void {
    this.placements.assignPath(prefix, placement);
  }

  /**
   * Places a controller on listeners, in addition to those that its decorators select. Call it before `app.init()`.
   *
   * @throws MicroclusterError `PLACEMENT_CONTRADICTION` if the settings are mutually exclusive
   */
  assignListeners(controller: Type, placement: Placement): void {
    this.placements.assign(controller, placement);
  }

  /**
   * Loads the plugins and checks their routes. Call it after `app.init()`. Otherwise the first request loads them.
   *
   * @throws MicroclusterError `APPLICATION_INCOMPLETE` if a plugin fails to load, or `ROUTES_UNPLACED` if no listener
   *   serves a route that has no controller
   */
  async complete(): Promise<void> {
    await this.router.load();
    const unplaced = this.placements.unplacedRoutes();
    if (unplaced.length > 0) {
      throw new MicroclusterError('ROUTES_UNPLACED', { routes: unplaced.join(', ') });
    }
  }

  /**
   * Connects the adapter to its daemon. Until then, the database counts as closed and no member is trusted.
   *
   * @param view the daemon's state for the Core API
   * @param viewOfRoutes the daemon's state for the application's routes, if it differs
   * @internal
   */
  attach(view: DaemonView, viewOfRoutes: DaemonView = view): void {
    this.views.core = view;
    this.views.application = viewOfRoutes;
  }

  /**
   * The daemon's state, for access checks on the application's routes.
   *
   * @internal
   */
  get view(): DaemonView {
    return this.views.application;
  }

  /**
   * The access rule of a request's route.
   *
   * @internal
   */
  ruleFor(request: FastifyRequest): AccessRule {
    return ruleOfRequest(request);
  }

  /**
   * The access rule of a gateway.
   *
   * @internal
   */
  ruleForGateway(gateway: Type): AccessRule {
    return this.gateways.ruleOf(gateway);
  }

  /**
   * The placement of a controller or a gateway.
   *
   * @internal
   */
  placementOf(type: Type): ResolvedPlacement {
    return this.placements.placementOf(type);
  }

  /**
   * Notifies `observer` of each completed request. Upgrade requests are not reported.
   *
   * @internal
   */
  observeRequests(observer: RequestObserver): void {
    this.requests.observer = observer;
  }

  /**
   * Labels the statements of the application's routes, and applies each server's `maxWriteWaitMs`. Call it before
   * `app.init()`.
   *
   * @internal
   */
  handleOverload(labels: RouteLabels, policy: OverloadPolicy): void {
    this.gate.labels = labels;
    rejectOverload(this.instance, policy);
  }

  /**
   * Serves the Core API endpoints that `provider` declares with `@CoreRoute()`.
   *
   * @internal
   */
  serveCore(provider: object): void {
    for (const route of coreRoutesOf(provider)) this.addCoreRoute(route);
  }

  /**
   * Serves one Core API endpoint.
   *
   * @internal
   */
  addCoreRoute(route: CoreRouteDefinition): void {
    this.core.add(route);
  }

  /**
   * Sets the authorization step of the Core API, and the names and files of the management server.
   *
   * @internal
   */
  serveManagement(authorizer: Authorizer, site: ManagementSite): void {
    this.management.site = site;
    this.core.authorizer = authorizer;
  }

  /**
   * Sets the function that forwards Core API requests with `?target=` to other members.
   *
   * @internal
   */
  setProxy(proxy: ProxyRequest): void {
    this.core.proxy = proxy;
  }

  /**
   * Sets the function that forwards WebSockets with `?target=`, for gateways with `@ProxyTarget()`.
   *
   * @internal
   */
  setWebSocketProxy(proxy: ProxyWebSocket): void {
    this.upgrades.proxyWebSocket = proxy;
  }

  /**
   * Serves `POST /core/internal/database` and passes accepted tunnels to `onTunnel`. A network client receives a 101
   * response first. A client of the control socket receives no response (protocol.md, "Database tunnel").
   *
   * @internal
   */
  serveTunnel(onTunnel: OnTunnel): void {
    this.upgrades.serveTunnel(onTunnel);
  }

  /**
   * Passes the WebSockets for a Core API path to `handler`. The GET route of that path decides access.
   *
   * @internal
   */
  serveCoreUpgrade(path: string, handler: OnCoreUpgrade): void {
    this.upgrades.coreUpgrades.add(path, handler);
  }

  /**
   * Whether `name` is a public server.
   *
   * @internal
   */
  isPublicServer(name: string): boolean {
    return this.placements.servers.publicServers.includes(name);
  }

  /**
   * Registers a server of `DaemonArgs.servers`. Call it before `app.init()`.
   *
   * @internal
   */
  defineServer(name: string, definition: ServerDefinition): void {
    this.placements.servers.define(name, definition);
  }

  /**
   * Places a controller on a registered server. Call it before `app.init()`.
   *
   * @throws MicroclusterError `PLACEMENT_CONTRADICTION` if the controller's decorators exclude that server
   * @internal
   */
  assignServer(controller: Type, server: string): void {
    this.placements.assignServer(controller, server);
  }

  /**
   * Places a WebSocket gateway on listeners, using the same decorators as a controller. Call it before `app.init()`.
   *
   * @param path the path that clients connect to
   * @param isSocketIo whether the gateway uses Socket.IO, whose clients start with ordinary requests
   * @throws MicroclusterError `GATEWAY_UNPLACED` if no listener serves it, or `GATEWAY_CONFLICT` if another gateway at
   *   this path has a different access rule
   * @internal
   */
  assignGateway(gateway: Type, path: string, isSocketIo = false): void {
    const rule = this.placements.ruleOfGateway(gateway);
    const { addTrailingSlash = true } = gatewayOptions(gateway);
    this.gateways.add({ type: gateway, path, rule, isSocketIo, addTrailingSlash });
  }

  /**
   * Serves a JSON document. Call it before `app.init()`.
   *
   * @throws MicroclusterError `RESERVED_PATH` for a path under `/core`, or `ROUTE_CONFLICT` if the path is taken
   * @internal
   */
  serveJson(route: JsonRoute): void {
    this.placements.registry.add(registryEntryOf(route));
    this.instance.route(jsonRoute(route));
  }

  /**
   * The routes of a listener. The application's routes are included only after `app.init()`.
   *
   * @internal
   */
  servedOn(listener: string): ServedRoutes {
    return {
      listener,
      isPublic: this.isPublicServer(listener),
      core: this.core.servedOn(listener),
      routes: this.placements.registry.servedOn(listener),
      serves: (controller) => this.placements.serves(controller, listener),
    };
  }

  /**
   * Called by the listeners for each ordinary request.
   *
   * @internal
   */
  dispatch(request: IncomingMessage, response: ServerResponse): void {
    this.requests.dispatch(request, response);
  }

  /**
   * Called by the listeners for each upgrade request.
   *
   * @internal
   */
  dispatchUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    this.requests.dispatch(request, new Upgrade(request, socket, head));
  }

  /**
   * Calls `listener` when the application starts to close, before Nest calls any shutdown hook.
   *
   * @internal
   */
  onBeforeClose(listener: () => void): void {
    this.beforeCloseListener = listener;
  }

  override inject(): LightMyRequestChain;
  override inject(injected: InjectOptions | string): Promise<LightMyRequestResponse>;
  override inject(
    injected?: InjectOptions | string,
  ): LightMyRequestChain | Promise<LightMyRequestResponse> {
    return injectRequest((request, response) => {
      this.testRequests.dispatchInjected(request, response);
    }, injected);
  }

  /**
   * The daemon opens its own listeners. Only the tests of an application with a public server may call this.
   *
   * @throws MicroclusterError `LISTEN_REFUSED`
   */
  override listen(...args: unknown[]): void {
    if (!this.testRequests.mayListen) throw new MicroclusterError('LISTEN_REFUSED', {});
    Reflect.apply(super.listen, this, args);
  }

  override beforeClose(): void {
    this.beforeCloseListener?.();
    super.beforeClose();
  }

  override async close(): Promise<void> {
    this.router.isClosed = true;
    await super.close();
  }

  override setErrorHandler(
    handler: Parameters<FastifyAdapter['setErrorHandler']>[0],
  ): ReturnType<FastifyAdapter['setErrorHandler']> {
    const result = super.setErrorHandler(handler);
    // Nest calls this after it has registered all routes. See `compat/nest/adapter-calls.spec.ts`.
    this.router.markRoutesRegistered();
    return result;
  }

  override status(response: AdapterResponse, statusCode: number): unknown {
    return super.status(response, withoutImpliedCreated(response, statusCode));
  }

  override reply(response: AdapterResponse, body: unknown, statusCode?: number): AdapterReply {
    if (!isFastifyReply(response)) {
      const raw: ServerResponse = response;
      const status = statusCode ?? raw.statusCode;
      const envelope = rawErrorBody(raw, body, status);
      return envelope === undefined
        ? super.reply(response, body, statusCode)
        : super.reply(response, envelope, status);
    }
    if (publicServerOf(response.request) !== undefined) {
      return super.reply(response, body, statusCode);
    }
    // A forwarded request has got the response of its target.
    if (response.sent) return response;
    const status = replyStatus(response, statusCode ?? response.statusCode);
    if (!usesEnvelope(response.request, response) || !isEnvelopable(body, status)) {
      return super.reply(response, body, status);
    }
    response.status(status);
    return sendEnvelope(response, envelopeFor(response, body));
  }
}

inheritAdapterName(MicroclusterAdapter);
