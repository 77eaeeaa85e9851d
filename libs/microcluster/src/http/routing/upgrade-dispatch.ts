/** Takes every upgrade of every listener to whoever serves it: a tunnel, the Core API, a gateway, a plugin, or nobody. */
import type { IncomingMessage, Server as HttpServer, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { answerError } from '../../protocol/raw-answer.js';
import type { DaemonView } from '../access/daemon-view.js';
import { targetOf } from '../access/proxy-target.interceptor.js';
import { requestContext, setRequestContext } from '../access/request-context.js';
import type { CoreRouter } from '../core-routes/core-router.js';
import type { CoreUpgrades } from '../core-routes/core-upgrades.js';
import { answerDetached } from '../listeners/detached-answer.js';
import { listenerOf, type ListenerIdentity } from '../listeners/listener-identity.js';
import { isCorePath, requestTarget } from '../listeners/request-target.js';
import {
  checkTunnelHeaders,
  grantTunnel,
  isTunnelRequest,
  type OnTunnel,
} from '../listeners/tunnel.js';
import { establishContext } from './establish-context.js';
import { refusalOfGateway, type GatewayRoute, type Gateways } from './gateways.js';

/** A request for a WebSocket, with its socket and what was read of it already. */
export interface WebSocketRequest {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
}

/** Connects a client with another member. @returns false when `target` is this one; the socket is as it was then */
export type PassWebSocket = (target: string, asked: WebSocketRequest) => Promise<boolean>;

/** Who answers requests that are no upgrades, or turn out to be none. */
export interface OrdinaryRequests {
  /** Whether the application's router is complete. */
  readonly isReady: boolean;
  /** Whether it will be with the next request. */
  readonly isWaiting: boolean;
  /** Completes it. */
  ready(): Promise<void>;
  handle(request: IncomingMessage, response: ServerResponse): void;
}

/** Between whom upgrades are divided. */
export interface UpgradeDeps {
  readonly core: CoreRouter;
  readonly upgrades: CoreUpgrades;
  readonly gateways: Gateways;
  readonly instance: Pick<FastifyInstance, 'hasDecorator'>;
  /** Fastify's server, for whose upgrades gateways and plugins listen. */
  readonly ownServer: HttpServer;
  readonly view: () => DaemonView;
  /** The same, as the routes and gateways of the application see it. */
  readonly viewOfRoutes: () => DaemonView;
  readonly requests: OrdinaryRequests;
}

export class UpgradeDispatch {
  private onTunnel: OnTunnel | undefined;
  /** Serves `?target=` on gateways. */
  passWebSocket: PassWebSocket = () => Promise.resolve(false);

  constructor(private readonly deps: UpgradeDeps) {}

  /** Hands accepted tunnels to `onTunnel`. @returns whether somebody took them before */
  takeTunnels(onTunnel: OnTunnel): boolean {
    const isTaken = this.onTunnel !== undefined;
    this.onTunnel = onTunnel;
    return isTaken;
  }

  /** A request whose socket the parser has handed over. */
  handle(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const { core, upgrades, view } = this.deps;
    const listener = listenerOf(request);
    const target = requestTarget(request);
    const isTunnel = isTunnelRequest(request, target);
    const onUpgrade = isTunnel ? undefined : upgrades.find(request, target);
    if (listener === undefined || (!isTunnel && onUpgrade === undefined)) {
      this.handleOther(request, socket, head);
      return;
    }
    const context = establishContext(request, target, listener, view());
    setRequestContext(request, context);
    try {
      core.admit(isTunnel ? 'POST' : 'GET', target, context, view());
      if (onUpgrade !== undefined) {
        const { draining } = listener;
        const query = new URLSearchParams(target.query);
        onUpgrade({ request, socket, head, query, context, draining });
        return;
      }
      checkTunnelHeaders(request.headers);
      if (this.onTunnel === undefined) throw new MicroclusterError('NOT_FOUND', {});
      const peerCertificate = context.peerCertificate;
      grantTunnel({ socket, head, context, peerCertificate }, listener.isTls, this.onTunnel);
    } catch (error) {
      answerDetached(request, socket, (response) => {
        answerError(response, error);
      });
    }
  }

  /**
   * WebSocket routes of `@fastify/websocket` run through the router, and so through the access decision.
   * Other servers of upgrades would not, and are not reached: such a request gets an ordinary answer, as does
   * one that comes when the plugin listens no more.
   */
  private handleOther(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const { instance, ownServer, gateways, view, requests } = this.deps;
    const listener = listenerOf(request);
    const target = requestTarget(request);
    const isOfUser = listener !== undefined && !isCorePath(target.path);
    if (isOfUser && requests.isWaiting) {
      void this.handleOnceReady(request, socket, head);
      return;
    }
    const gateway = isOfUser ? gateways.find(request, listener) : undefined;
    if (listener !== undefined && gateway !== undefined) {
      this.connectGateway(gateway, { request, socket, head }, listener);
      return;
    }
    const isServed =
      instance.hasDecorator('websocketServer') && ownServer.listenerCount('upgrade') > 0;
    if (isOfUser && requests.isReady && isServed) {
      setRequestContext(request, establishContext(request, target, listener, view()));
      ownServer.emit('upgrade', request, socket, head);
      return;
    }
    answerDetached(request, socket, (response) => {
      requests.handle(request, response);
    });
  }

  /** Gateways listen for the upgrades of the application's own server, and know nothing of listeners and trust. */
  private connectGateway(
    gateway: GatewayRoute,
    upgrade: WebSocketRequest,
    listener: ListenerIdentity,
  ): void {
    const { request, socket, head } = upgrade;
    const view = this.deps.viewOfRoutes();
    setRequestContext(request, establishContext(request, requestTarget(request), listener, view));
    const refusal = refusalOfGateway(gateway, request, view);
    if (refusal !== undefined) {
      answerDetached(request, socket, (response) => {
        answerError(response, refusal);
      });
      return;
    }
    const { trusted } = requestContext({ raw: request });
    const target = gateway.rule.proxyTarget && trusted ? targetOf(request) : '';
    if (target === '') this.deps.ownServer.emit('upgrade', request, socket, head);
    else void this.connectAt(target, upgrade);
  }

  private async connectAt(target: string, upgrade: WebSocketRequest): Promise<void> {
    const { request, socket, head } = upgrade;
    socket.on('error', () => {
      // The client went away meanwhile, which whoever is given the socket finds out.
    });
    try {
      if (await this.passWebSocket(target, upgrade)) return;
    } catch (error) {
      answerDetached(request, socket, (response) => {
        answerError(response, error);
      });
      return;
    }
    this.deps.ownServer.emit('upgrade', request, socket, head);
  }

  /** The first request of all may be an upgrade; the plugin that serves it is there once the router is complete. */
  private async handleOnceReady(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
  ): Promise<void> {
    socket.on('error', () => {
      // The client went away meanwhile, which whoever is given the socket finds out.
    });
    try {
      await this.deps.requests.ready();
    } catch (error) {
      answerDetached(request, socket, (response) => {
        answerError(response, error);
      });
      return;
    }
    this.handleOther(request, socket, head);
  }
}
