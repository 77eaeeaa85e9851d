/** Nest's HTTP adapter of a daemon: one application behind many listeners, and the Core API beside it. */
import {
  createServer,
  type IncomingMessage,
  type Server as HttpServer,
  type ServerResponse,
  type ServerOptions,
} from 'node:http';
import type { Duplex } from 'node:stream';
import type { Type } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import type {
  FastifyReply,
  FastifyRequest,
  FastifyServerOptions,
  InjectOptions,
  LightMyRequestChain,
  LightMyRequestResponse,
} from 'fastify';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { ENVELOPE_CONTENT_TYPE, errorEnvelope } from '../../protocol/envelope.js';
import { answerError, errorHeaders } from '../../protocol/raw-answer.js';
import { isTestProcess } from '../../settings/test-process.js';
import type { Placement } from '../access/access-metadata.js';
import type { AccessRule } from '../access/access-rule.js';
import { DETACHED_VIEW, type DaemonView } from '../access/daemon-view.js';
import {
  coreRoutesOf,
  defineCoreRoute,
  type CoreRouteDefinition,
} from '../core-routes/core-route.js';
import { CoreRouter, type ProxyRequest } from '../core-routes/core-router.js';
import { CoreUpgrades, type OnCoreUpgrade } from '../core-routes/core-upgrades.js';
import { checkedJsonParser } from '../core-routes/json-text.js';
import { listenerOf } from '../listeners/listener-identity.js';
import { limitServer, type ApplicationServer } from '../listeners/public-front.js';
import type { RequestObserver } from '../listeners/request-observer.js';
import { TUNNEL_PATH, checkTunnelHeaders, type OnTunnel } from '../listeners/tunnel.js';
import { ControllerPlacements } from './controller-placements.js';
import {
  envelopeFor,
  isEnvelopable,
  reportOfBody,
  takesEnvelope,
  sendEnvelope,
} from './envelope-reply.js';
import { Gateways } from './gateways.js';
import { injectRequest } from './inject.js';
import { jsonRoute, type JsonRoute } from './json-route.js';
import {
  LISTENER_CONSTRAINT,
  findUnplacedRoutes,
  withListenerConstraint,
} from './listener-constraint.js';
import { refuseAsNest } from './plain-answer.js';
import { RequestDispatch, type Routing } from './request-dispatch.js';
import { notedAccessOf, publicServerOf, routeAccessOf, ruleOfRequest } from './route-access.js';
import { RouteGate } from './route-gate.js';
import type { ServedRoutes } from './route-registry.js';
import type { ServerDefinition } from './server-placements.js';
import { UpgradeDispatch, type PassWebSocket } from './upgrade-dispatch.js';

/** Options of the adapter: Fastify's own, without those that would open a server beside the listeners. */
export type MicroclusterAdapterOptions = Omit<
  FastifyServerOptions,
  'serverFactory' | 'http2' | 'https' | 'frameworkErrors'
> & {
  /** What Node's HTTP server is told, such as `maxHeaderSize`. For public servers; the others have limits of their own. */
  readonly http?: ServerOptions;
  /** Answers a URL that cannot be read. For public servers. */
  readonly frameworkErrors?: NonNullable<FastifyServerOptions['frameworkErrors']>;
  /**
   * Let connections to the application's own server (`app.getHttpServer()`, which supertest listens on)
   * count as the control socket, from loopback alone. Default: only in a process of a test runner, and never with
   * `runDaemon`.
   */
  readonly trustOwnServer?: boolean;
};

/** Named through Nest's adapter, which has a Fastify of its own where the application has a newer one. */
type AdapterResponse = Parameters<FastifyAdapter['reply']>[0];
type AdapterReply = ReturnType<FastifyAdapter['reply']>;

/**
 * Serves one Nest application on any number of listeners, which a `ListenerSet` opens.
 *
 * @example
 * const app = await NestFactory.create(AppModule, new MicroclusterAdapter());
 * await app.init();
 */
export class MicroclusterAdapter extends FastifyAdapter {
  private readonly core = new CoreRouter();
  private readonly upgrades = new CoreUpgrades();
  private readonly gateways = new Gateways();
  private readonly placements = new ControllerPlacements();
  private readonly requests: RequestDispatch;
  private readonly upgradeRequests: UpgradeDispatch;
  private readonly gate = new RouteGate(this.placements, () => this.viewOfRoutes);
  private currentView: DaemonView = DETACHED_VIEW;
  private viewOfRoutes: DaemonView = DETACHED_VIEW;
  private beforeCloseListener: (() => void) | undefined;
  /** What public listeners pass their requests to. */
  readonly application: ApplicationServer;

  constructor(options: MicroclusterAdapterOptions = {}) {
    const { trustOwnServer, http = {}, frameworkErrors, ...fastifyOptions } = options;
    const parts: { routing?: Routing; server?: HttpServer; dispatch?: Routing } = {};
    const serverOptions: FastifyServerOptions = {
      ...fastifyOptions,
      routerOptions: {
        ...fastifyOptions.routerOptions,
        constraints: withListenerConstraint(fastifyOptions.routerOptions?.constraints),
      },
      serverFactory: (handler, limits) => {
        parts.routing = handler;
        parts.server = createServer(http, (request, response) => {
          parts.dispatch?.(request, response);
        });
        limitServer(parts.server, limits);
        return parts.server;
      },
      frameworkErrors: (error, request, reply) => {
        if (listenerOf(request.raw)?.isPublic === true) {
          if (frameworkErrors === undefined) refuseAsNest(this, error, request, reply);
          else Reflect.apply(frameworkErrors, this.instance, [error, request, reply]);
          return;
        }
        reply.hijack();
        answerError(
          reply.raw,
          error.statusCode === 400
            ? new MicroclusterError('MALFORMED_URL', {}, { cause: error })
            : error,
        );
      },
    };
    super(serverOptions);
    if (parts.routing === undefined || parts.server === undefined) {
      throw new TypeError('Fastify made no server; this version of Fastify cannot be used');
    }
    const shared = {
      core: this.core,
      gateways: this.gateways,
      instance: this.instance,
      ownServer: parts.server,
      view: () => this.currentView,
      viewOfRoutes: () => this.viewOfRoutes,
    };
    this.requests = new RequestDispatch({
      ...shared,
      routes: this.placements.registry,
      isOpenTo: (server) => this.gate.isOpenTo(server),
      publicServer: () => this.placements.servers.publicServers[0],
      routing: parts.routing,
      trustsOwnServer: () => trustOwnServer ?? isTestProcess(),
    });
    this.upgradeRequests = new UpgradeDispatch({
      ...shared,
      upgrades: this.upgrades,
      requests: this.requests,
    });
    this.application = {
      http: parts.server,
      options: http,
      dispatch: (request, response) => {
        this.requests.dispatchPublic(request, response);
      },
      refusalOfUpgrade: (request) => this.requests.refusalOfPublicUpgrade(request),
    };
    parts.dispatch = (request, response) => {
      this.requests.handle(request, response);
    };
    Object.defineProperty(this.instance, 'inject', {
      value: (injected?: InjectOptions | string) => this.startInjection(injected),
    });
    Object.defineProperty(this.instance, 'routing', {
      value: (request: IncomingMessage, response: ServerResponse) => {
        this.requests.routeFromPlugin(request, response);
      },
    });
    const jsonParser = this.instance.getDefaultJsonParser.bind(this.instance);
    Object.defineProperty(this.instance, 'getDefaultJsonParser', {
      value: (...actions: Parameters<typeof jsonParser>) =>
        checkedJsonParser(jsonParser(...actions)),
    });
    findUnplacedRoutes(this.instance);
    this.instance.addHook('onRoute', (route) => {
      this.placements.place(route);
    });
    this.instance.addHook('onRequest', (request, reply, done) => {
      this.gate.pass(request, reply, done);
    });
    this.instance.addHook('preSerialization', (request, reply, payload, done) => {
      if (takesEnvelope(request, reply)) {
        const text = envelopeFor(reply, payload);
        reply.header('content-type', ENVELOPE_CONTENT_TYPE);
        reply.serializer(() => text);
      }
      done(null, payload);
    });
  }

  /**
   * Connects the adapter to its daemon. Until then, nothing is open and nobody is trusted.
   *
   * @param view what the Core API sees
   * @param viewOfRoutes what the routes of the application see, where that is not the same
   */
  attach(view: DaemonView, viewOfRoutes: DaemonView = view): void {
    this.currentView = view;
    this.viewOfRoutes = viewOfRoutes;
  }

  /** The daemon as access decisions about the application's routes see it. */
  get view(): DaemonView {
    return this.viewOfRoutes;
  }

  /** The access rule of a request's route. */
  ruleFor(request: FastifyRequest): AccessRule {
    return ruleOfRequest(request);
  }

  /** Tells `observer` of every request that is over; upgraded connections are none. */
  observeRequests(observer: RequestObserver): void {
    this.requests.observe(observer);
  }

  /** Serves the Core API endpoints that the methods of `provider` declare with `@CoreRoute()`. */
  serveCore(provider: object): void {
    for (const route of coreRoutesOf(provider)) this.addCoreRoute(route);
  }

  /** Serves one Core API endpoint. */
  addCoreRoute(route: CoreRouteDefinition): void {
    this.core.add(route);
  }

  /** Sets what passes requests with `?target=` on to other members. */
  setProxy(proxy: ProxyRequest): void {
    this.core.proxy = proxy;
  }

  /** The same for WebSockets at gateways with `@ProxyTarget()`. */
  setWebSocketProxy(proxy: PassWebSocket): void {
    this.upgradeRequests.passWebSocket = proxy;
  }

  /**
   * Serves `POST /core/internal/database` and hands accepted tunnels to `onTunnel`.
   *
   * A request over the network is answered 101 first; one over the control socket gets no answer at all
   * (protocol.md, "Database tunnel").
   */
  serveTunnel(onTunnel: OnTunnel): void {
    const isServed = this.upgradeRequests.takeTunnels(onTunnel);
    if (isServed) return;
    this.core.add(
      defineCoreRoute(
        'POST',
        TUNNEL_PATH,
        {
          allowedBeforeInit: true,
          trustBeforeHandler: true,
          doc: { summary: 'Upgrade the connection to a tunnel to the database', rawType: '' },
        },
        (request) => {
          // Granted ones never get here: their socket is handed over before they are routed.
          checkTunnelHeaders(request.headers);
          throw new MicroclusterError('INVALID_UPGRADE_HEADER', {});
        },
      ),
    );
  }

  /** Hands WebSockets for a path of the Core API, whose GET route decides about access, to `handler`. */
  serveCoreUpgrade(path: string, handler: OnCoreUpgrade): void {
    this.upgrades.add(path, handler);
  }

  /**
   * Places a controller on listeners, in addition to what its decorators say. Must be called before the
   * application is initialised.
   *
   * @throws MicroclusterError `PLACEMENT_CONTRADICTION` when the settings exclude each other
   */
  assignListeners(controller: Type, placement: Placement): void {
    this.placements.assign(controller, placement);
  }

  /** Whether a server of that name serves the whole application to everybody. */
  isPublicServer(name: string): boolean {
    return this.placements.servers.publicServers.includes(name);
  }

  /** Says what a server of `DaemonArgs.servers` is; before the application is initialised. */
  defineServer(name: string, definition: ServerDefinition): void {
    this.placements.servers.define(name, definition);
  }

  /**
   * Places a controller on a defined server. Must be called before the application is initialised.
   *
   * @throws MicroclusterError `PLACEMENT_CONTRADICTION` when its decorators exclude that
   */
  assignServer(controller: Type, server: string): void {
    this.placements.assignServer(controller, server);
  }

  /**
   * Places routes that are no Nest controllers, such as a documentation page, by the start of their path.
   * Without it they are served nowhere.
   */
  assignPath(prefix: string, placement: Placement): void {
    this.placements.assignPath(prefix, placement);
  }

  /**
   * Lets WebSocket clients of some listeners reach a gateway, whose class may have the decorators of a controller.
   * Must be called before the application is initialised.
   *
   * @param path at which its clients connect
   * @param isSocketIo whether Socket.IO serves it, whose clients begin with ordinary requests
   * @throws MicroclusterError `GATEWAY_UNPLACED` when no listener serves it, `GATEWAY_CONFLICT` when another gateway at
   *   this path has other callers
   */
  assignGateway(gateway: Type, path: string, isSocketIo = false): void {
    const rule = this.placements.ruleOfGateway(gateway);
    this.gateways.add({ name: gateway.name, path, rule, isSocketIo });
  }

  /**
   * Serves a JSON text; before the application is initialised.
   *
   * @throws MicroclusterError `RESERVED_PATH` under `/core`, `ROUTE_CONFLICT` with another of them
   */
  serveJson(route: JsonRoute): void {
    const { path, rule } = route;
    this.placements.registry.add({
      method: 'GET',
      path,
      rule,
      handler: 'the framework itself',
      distinction: JSON.stringify({ [LISTENER_CONSTRAINT]: null }),
      serverByListener: new Map(),
      rawResponse: true,
    });
    this.instance.route(jsonRoute(route));
  }

  /**
   * Loads what plugins add, once the application is initialised. Without it, the first request does.
   *
   * @throws MicroclusterError `APPLICATION_INCOMPLETE` when a plugin cannot be loaded, `ROUTES_UNPLACED` for routes
   *   without a controller that no listener serves
   */
  async complete(): Promise<void> {
    await this.requests.ready();
    const unplaced = this.placements.unplacedRoutes();
    if (unplaced.length > 0) {
      throw new MicroclusterError('ROUTES_UNPLACED', { routes: unplaced.join(', ') });
    }
  }

  /** What a listener serves; the application's routes are known once it is initialised. */
  servedOn(listener: string): ServedRoutes {
    return {
      listener,
      core: this.core.servedOn(listener),
      routes: this.placements.registry.servedOn(listener),
      serves: (controller) => this.placements.serves(controller, listener),
    };
  }

  /** Called by the listeners for each request. */
  dispatch(request: IncomingMessage, response: ServerResponse): void {
    this.requests.handle(request, response);
  }

  /** Called by the listeners for a request whose socket the parser has handed over. */
  dispatchUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    this.upgradeRequests.handle(request, socket, head);
  }

  private startInjection(injected?: InjectOptions | string): LightMyRequestChain {
    return injectRequest((request, response) => {
      this.requests.handleInjected(request, response);
    }, injected);
  }

  override inject(): LightMyRequestChain;
  override inject(injected: InjectOptions | string): Promise<LightMyRequestResponse>;
  override inject(
    injected?: InjectOptions | string,
  ): LightMyRequestChain | Promise<LightMyRequestResponse> {
    return this.startInjection(injected);
  }

  /**
   * The daemon opens the listeners. Only tests of an application with a public server may listen by themselves.
   *
   * @throws MicroclusterError `LISTEN_REFUSED`
   */
  override listen(...where: unknown[]): void {
    if (!this.requests.mayListen) throw new MicroclusterError('LISTEN_REFUSED', {});
    Reflect.apply(super.listen, this, where);
  }

  /** Calls `listener` when the application starts to close, before Nest calls any shutdown hook. */
  onBeforeClose(listener: () => void): void {
    this.beforeCloseListener = listener;
  }

  override beforeClose(): void {
    this.beforeCloseListener?.();
    super.beforeClose();
  }

  override async close(): Promise<void> {
    this.requests.close();
    await super.close();
  }

  override setErrorHandler(
    handler: Parameters<FastifyAdapter['setErrorHandler']>[0],
  ): ReturnType<FastifyAdapter['setErrorHandler']> {
    const result = super.setErrorHandler(handler);
    // Nest registers it last.
    this.requests.completeRoutes();
    return result;
  }

  override status(response: AdapterResponse, statusCode: number): unknown {
    return super.status(response, withoutImpliedCreated(response, statusCode));
  }

  override reply(response: AdapterResponse, body: unknown, statusCode?: number): AdapterReply {
    if (!isFastifyReply(response)) return this.replyRaw(response, body, statusCode);
    if (publicServerOf(response.request) !== undefined) {
      return super.reply(response, body, statusCode);
    }
    const status = statusOf(response, statusCode ?? response.statusCode);
    if (!takesEnvelope(response.request, response) || !isEnvelopable(body, status)) {
      return super.reply(response, body, status);
    }
    response.status(status);
    return sendEnvelope(response, envelopeFor(response, body));
  }

  /** What middleware and the filters of its errors answer; they have Node's response alone. */
  private replyRaw(response: ServerResponse, body: unknown, statusCode?: number) {
    const { req: request } = response;
    const isPlain =
      listenerOf(request)?.isPublic === true || notedAccessOf(request)?.rawResponse === true;
    const status = statusCode ?? response.statusCode;
    if (status < 400 || isPlain || !isEnvelopable(body, status)) {
      return super.reply(response, body, statusCode);
    }
    const report = reportOfBody(body, status);
    response.setHeader('Content-Type', ENVELOPE_CONTENT_TYPE);
    response.setHeader('X-Content-Type-Options', 'nosniff');
    for (const [name, value] of errorHeaders(report)) response.setHeader(name, value);
    const text = errorEnvelope(status, report.text, report.details);
    return super.reply(response, Buffer.from(text, 'utf8'), status);
  }
}

function isFastifyReply(response: ServerResponse | FastifyReply): response is FastifyReply {
  return 'request' in response;
}

/** The status of an answer of Nest's, where it is another one than Nest's. */
function statusOf(reply: FastifyReply, status: number): number {
  // Fastify judges the size and the type of a body before it says that nobody wants it.
  if (reply.request.is404 && (status === 413 || status === 415)) return 404;
  return status;
}

/**
 * Before a handler runs, Nest sets the status of its method. A POST is answered 200 unless its handler asks for something
 * else; Nest would say 201.
 */
function withoutImpliedCreated(response: ServerResponse | FastifyReply, status: number): number {
  if (status !== 201 || !isFastifyReply(response)) return status;
  if (publicServerOf(response.request) !== undefined) return status;
  return routeAccessOf(response.request)?.impliesCreated === true ? 200 : status;
}

// Libraries such as `@nestjs/serve-static` and `nestjs-cls` look for the adapter that they know by its name.
Object.defineProperty(MicroclusterAdapter, 'name', { value: FastifyAdapter.name });
