/**
 * Assigns a listener to requests that did not arrive on one, and then dispatches them like any other. They come from
 * `app.inject()`, or from a test client such as supertest that listens on the application's HTTP server.
 */
import type { IncomingMessage, Server as HttpServer, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { respondWithError } from '../../protocol/raw-response.js';
import { isTestProcess } from '../../settings/test-process.js';
import { UNIX_LISTENER } from '../access/listener-names.js';
import { INJECTED, markRequest, type ListenerIdentity } from '../listeners/listener-identity.js';
import { isCorePath, requestTarget } from '../listeners/request-target.js';
import type { ApplicationRouter } from './application-router.js';
import type { ControllerPlacements } from './controller-placements.js';
import type { RequestDispatch } from './request-dispatch.js';

export interface TestRequestsDeps {
  readonly applicationServer: HttpServer;
  /** See `MicroclusterAdapterOptions.trustOwnServer`. */
  readonly trustOwnServer: boolean | undefined;
  readonly placements: Pick<ControllerPlacements, 'registry' | 'servers'>;
  readonly router: ApplicationRouter;
  readonly requests: RequestDispatch;
}

export class TestRequests {
  /** The connections that the application's server has accepted itself. */
  private readonly directConnections = new WeakSet<Socket>();

  constructor(private readonly deps: TestRequestsDeps) {
    deps.applicationServer.on('connection', (socket) => this.directConnections.add(socket));
  }

  /** Whether a test may call `app.listen()`, as the tests of any Nest application do. */
  get mayListen(): boolean {
    return this.deps.placements.servers.publicServers.length > 0 && this.trustsDirectConnections;
  }

  /** Dispatches a request that has no connection. */
  dispatchInjected(request: IncomingMessage, response: ServerResponse): void {
    const { router, requests } = this.deps;
    const dispatch = (): void => {
      markRequest(request, this.listenerFor(request));
      requests.dispatch(request, response);
    };
    // The choice of listener depends on the routes, so all of them must be known.
    if (!router.needsLoading) dispatch();
    else void router.afterLoading(dispatch, (error) => respondWithError(response, error));
  }

  /** Dispatches a request from another connection. Unless it is a test's, it gets no listener and is rejected. */
  dispatchDirect(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    if (this.directConnections.has(socket) && this.trustsDirectConnections && isLoopback(socket)) {
      markRequest(request, this.listenerFor(request));
    }
    this.deps.requests.dispatch(request, response);
  }

  private get trustsDirectConnections(): boolean {
    return this.deps.trustOwnServer ?? isTestProcess();
  }

  /** The control socket if it serves the path or there is no public server. Otherwise, the first public server. */
  private listenerFor(request: IncomingMessage): ListenerIdentity {
    const { registry, servers } = this.deps.placements;
    const [publicServer] = servers.publicServers;
    const { path } = requestTarget(request);
    return publicServer === undefined || isCorePath(path) || registry.matches(path, UNIX_LISTENER)
      ? INJECTED
      : { ...INJECTED, name: publicServer, isPublic: true };
  }
}

/** Whether the connection comes from this machine. */
function isLoopback(socket: Socket): boolean {
  const address = socket.remoteAddress;
  // A Unix socket has no address.
  if (address === undefined) return !socket.destroyed;
  return address === '::1' || /^(?:::ffff:)?127\./.test(address);
}
