/** Step 3 of `request-dispatch.ts`: hands the socket of an upgrade request to its handler. */
import {
  STATUS_CODES,
  type IncomingMessage,
  type Server as HttpServer,
  type ServerResponse,
} from 'node:http';
import type { Duplex } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import { respondDetached } from '../../compat/node/detached-response.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { respondWithError } from '../../protocol/raw-response.js';
import type { DaemonViews } from '../access/daemon-view.js';
import { mayForward, targetIn, wrongMemberError } from '../access/forwarding.js';
import { requestContext } from '../access/request-context.js';
import { callerOnClusterListener } from '../authorization/authorizer.js';
import { defineCoreRoute } from '../core-router/core-route.js';
import type { CoreRouter } from '../core-router/core-router.js';
import { CoreUpgrades } from '../core-router/core-upgrades.js';
import type { ListenerIdentity } from '../listeners/listener-identity.js';
import { isCorePath, requestTarget, type RequestTarget } from '../listeners/request-target.js';
import {
  TUNNEL_PATH,
  checkTunnelHeaders,
  grantTunnel,
  isTunnelRequest,
  type OnTunnel,
} from '../listeners/tunnel.js';
import type { ApplicationRouter } from './application-router.js';
import type { GatewayRoute, Gateways } from './gateways.js';
import type { RouteGate } from './route-gate.js';

/** A WebSocket request with its socket and the bytes that have already been read from it. */
export interface WebSocketRequest {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
}

/** An upgrade request whose socket Node's parser has released. */
export class Upgrade implements WebSocketRequest {
  constructor(
    readonly request: IncomingMessage,
    readonly socket: Duplex,
    readonly head: Buffer,
  ) {}
}

/**
 * Proxies a WebSocket to another member.
 *
 * @returns false, without touching the socket, if `target` is this member
 */
export type ProxyWebSocket = (target: string, upgrade: WebSocketRequest) => Promise<boolean>;

export interface UpgradeDispatchDeps {
  readonly views: DaemonViews;
  readonly core: CoreRouter;
  readonly gateways: Gateways;
  readonly gate: Pick<RouteGate, 'isOpenTo'>;
  readonly instance: Pick<FastifyInstance, 'hasDecorator'>;
  /** The application's HTTP server. Gateways and plugins subscribe to its `upgrade` event. */
  readonly applicationServer: HttpServer;
  readonly router: ApplicationRouter;
}

/** Serves an upgrade request as an ordinary request. */
type Fallback = (response: ServerResponse) => void;

export class UpgradeDispatch {
  /** The WebSocket endpoints of the Core API. */
  readonly coreUpgrades = new CoreUpgrades();
  /** Handles `?target=` for gateways. */
  proxyWebSocket: ProxyWebSocket = () => Promise.resolve(false);
  private onTunnel: OnTunnel | undefined;

  constructor(private readonly deps: UpgradeDispatchDeps) {}

  /** Passes accepted database tunnels to `onTunnel`, which replaces any earlier handler. */
  serveTunnel(onTunnel: OnTunnel): void {
    if (this.onTunnel === undefined) this.deps.core.add(TUNNEL_ROUTE);
    this.onTunnel = onTunnel;
  }

  /** Serves an upgrade on a cluster listener, or calls `fallback` if it has no handler. */
  serveCluster(
    upgrade: Upgrade,
    listener: ListenerIdentity,
    target: RequestTarget,
    fallback: Fallback,
  ): void {
    if (isCorePath(target.path)) {
      this.serveCore(upgrade, listener, target, fallback);
      return;
    }
    this.whenLoaded(
      upgrade,
      () => this.serveApplication(upgrade, listener, fallback),
      (error) => reject(upgrade, error),
    );
  }

  /** Serves an upgrade on a public server. As in plain Nest, any subscriber of the application's server may take it. */
  servePublic(upgrade: Upgrade, listener: ListenerIdentity): void {
    const serve = (): void => {
      const status = this.publicRejectionStatus(upgrade.request, listener);
      if (status === undefined) this.emit(upgrade);
      else rejectWithStatus(upgrade, status);
    };
    this.whenLoaded(upgrade, serve, () => rejectWithStatus(upgrade, 503));
  }

  /** The HTTP status with which a public server rejects an upgrade, or `undefined` if it accepts it. */
  private publicRejectionStatus(
    request: IncomingMessage,
    listener: ListenerIdentity,
  ): number | undefined {
    const { gateways, gate, router } = this.deps;
    if (gateways.isOnOtherListener(request, listener)) return 404;
    return router.isReady && gate.isOpenTo(listener.name) ? undefined : 503;
  }

  /** The very first request may be an upgrade, and its handler may belong to a plugin. */
  private whenLoaded(upgrade: Upgrade, serve: () => void, onError: (error: unknown) => void): void {
    const { router } = this.deps;
    if (router.needsLoading) {
      ignoreDisconnect(upgrade.socket);
      void router.afterLoading(serve, onError);
    } else serve();
  }

  /** Serves the database tunnel and Core API WebSockets. The route with the same path decides access. */
  private serveCore(
    upgrade: Upgrade,
    listener: ListenerIdentity,
    target: RequestTarget,
    fallback: Fallback,
  ): void {
    const { core, views } = this.deps;
    const { request, socket, head } = upgrade;
    const context = requestContext(request);
    const onWebSocket = this.coreUpgrades.find(request, target);
    if (onWebSocket === undefined && !isTunnelRequest(request, target)) {
      respondDetached(request, socket, fallback);
      return;
    }
    try {
      core.admit(onWebSocket === undefined ? 'POST' : 'GET', target, context, views.core);
      if (onWebSocket !== undefined) {
        const query = new URLSearchParams(target.query);
        onWebSocket({ request, socket, head, query, context, draining: listener.draining });
        return;
      }
      checkTunnelHeaders(request.headers);
      if (this.onTunnel === undefined) throw new MicroclusterError('NOT_FOUND', {});
      // The tunnel can run any SQL, and it bypasses the router, which records all other changes.
      const { actor, source, isAudited } = callerOnClusterListener(request, context);
      if (isAudited) void core.authorizer?.record({ ...TUNNEL_ENTRY, actor, source });
      const { peerCertificate } = context;
      grantTunnel({ socket, head, context, peerCertificate }, listener.isTls, this.onTunnel);
    } catch (error) {
      reject(upgrade, error);
    }
  }

  /**
   * Serves gateways and the routes of `@fastify/websocket`. That plugin passes the request through the router, and so
   * through the access check. Other subscribers of `upgrade` would bypass the check, so the event is not emitted unless
   * the plugin is listening and no gateway would take the request.
   */
  private serveApplication(upgrade: Upgrade, listener: ListenerIdentity, fallback: Fallback): void {
    const { views, gateways, instance, applicationServer, router } = this.deps;
    if (views.application.isWitness === true) {
      respondDetached(upgrade.request, upgrade.socket, fallback);
      return;
    }
    const gateway = gateways.find(upgrade.request, listener);
    if (gateway !== undefined) {
      this.serveGateway(upgrade, gateway);
      return;
    }
    const isPluginListening =
      instance.hasDecorator('websocketServer') && applicationServer.listenerCount('upgrade') > 0;
    const isForGateway = gateways.isOnOtherListener(upgrade.request, listener);
    if (router.isReady && isPluginListening && !isForGateway) this.emit(upgrade);
    else respondDetached(upgrade.request, upgrade.socket, fallback);
  }

  /** Gateways know nothing about listeners or trust, so access is checked before they see the request. */
  private serveGateway(upgrade: Upgrade, gateway: GatewayRoute): void {
    const { request } = upgrade;
    const view = this.deps.views.application;
    const { query } = requestTarget(request);
    const forwards = gateway.rule.proxyTarget && mayForward(requestContext(request));
    const rejection =
      this.deps.gateways.accessError(request, view) ??
      (forwards ? undefined : wrongMemberError(query, view.name?.()));
    const member = forwards ? targetIn(query) : '';
    if (rejection !== undefined) reject(upgrade, rejection);
    else if (member === '') this.emit(upgrade);
    else void this.proxyTo(member, upgrade);
  }

  private async proxyTo(member: string, upgrade: Upgrade): Promise<void> {
    ignoreDisconnect(upgrade.socket);
    try {
      if (await this.proxyWebSocket(member, upgrade)) return;
    } catch (error) {
      reject(upgrade, error);
      return;
    }
    this.emit(upgrade);
  }

  private emit({ request, socket, head }: Upgrade): void {
    this.deps.applicationServer.emit('upgrade', request, socket, head);
  }
}

const TUNNEL_ENTRY = {
  action: 'database.connect',
  target: undefined,
  outcome: 'succeeded',
  detail: undefined,
} as const;

/** Declares the tunnel's access rule and documentation. Its handler sees only requests that are not valid upgrades. */
const TUNNEL_ROUTE = defineCoreRoute(
  'POST',
  TUNNEL_PATH,
  {
    allowedBeforeInit: true,
    trustBeforeHandler: true,
    doc: { summary: 'Upgrade the connection to a tunnel to the database', rawType: '' },
  },
  (request) => {
    checkTunnelHeaders(request.headers);
    throw new MicroclusterError('INVALID_UPGRADE_HEADER', {});
  },
);

function reject({ request, socket }: Upgrade, error: unknown): void {
  respondDetached(request, socket, (response) => {
    respondWithError(response, error);
  });
}

function rejectWithStatus({ socket }: Upgrade, status: number): void {
  ignoreDisconnect(socket);
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\n\r\n`);
}

/** Keeps a socket error from crashing the process while the socket has no owner. */
function ignoreDisconnect(socket: Duplex): void {
  socket.on('error', () => {
    // The next owner finds the socket destroyed.
  });
}
