/** One listener. It accepts connections, passes them to its HTTP server, and closes them gracefully. */
import { once } from 'node:events';
import type { IncomingMessage, Server as HttpServer } from 'node:http';
import { createServer, type ListenOptions, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { currentDate, nextTurn } from '@microcluster/dqlite/internal/timers';
import { USER_AGENT } from '../../client/http-connection.js';
import { hasResponse } from '../../compat/node/detached-response.js';
import { skipTracing } from '../../compat/opentelemetry/server-events.js';
import type { TrustedConnections } from '../../state/trust/trusted-connections.js';
import { isValidAt } from '../access/decide-trust.js';
import { MANAGEMENT_LISTENER } from '../access/listener-names.js';
import { peerCertificateOf } from '../access/peer-certificate.js';
import { BodyDeadlines } from './body-deadlines.js';
import { Connections } from './connections.js';
import { createClusterHttpServer } from './cluster-http-server.js';
import type { ListenerAdapter, RequestSink } from './listener-adapter.js';
import { markSocket, type ListenerIdentity } from './listener-identity.js';
import type { ListenerLimits } from './listener-limits.js';
import { createPublicHttpServer } from './public-http-server.js';
import { TlsTerminator, type ListenerKeyPair, type TlsHandlers } from './tls-terminator.js';
import type { RoutedRequest } from './request-observer.js';
import { isCorePath } from './request-target.js';
import { UntrustedConnections } from './untrusted-connections.js';

/** Without the initial delay, the system would send the first keep-alive probe only after two hours. */
const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 3_000 } as const;

/** Where to listen. `fd` is an existing listening socket, which the listener then owns and closes. */
export type BindOptions = ListenOptions & { readonly fd?: number };

export interface ListenerSettings {
  readonly name: string;
  /** Enables TLS. */
  readonly keyPair?: ListenerKeyPair;
  /** The default timeout of {@link Listener.close}, in milliseconds. */
  readonly drainTimeoutMs: number;
  readonly limits: ListenerLimits;
  readonly sink: ListenerAdapter;
  /** Whether it belongs to a public server, which does not request client certificates. Default `false`. */
  readonly isPublic?: boolean;
  /** Receives the connections from other members that are meant for the database node. */
  readonly onDqlite: ((socket: Socket, head: Buffer) => void) | undefined;
  /** See {@link TlsHandlers.isRecipient}. */
  readonly isRecipient?: TlsHandlers['isRecipient'];
  /** Whether a certificate fingerprint belongs to a member. */
  readonly isMember: (fingerprint: string) => boolean;
  /** Tracks the connections of members. */
  readonly trusted: TrustedConnections | undefined;
}

/** A listener owns every socket that it has accepted, until the socket closes or is passed to another process. */
export class Listener {
  private readonly acceptor: Server;
  private readonly http: HttpServer;
  private readonly tls: TlsTerminator | undefined;
  private readonly connections = new Connections();
  private readonly untrusted: UntrustedConnections;
  /** Only the management server has them. */
  private readonly deadlines: BodyDeadlines | undefined;
  private readonly identity: ListenerIdentity;
  private readonly draining = new AbortController();
  private closing: Promise<number> | undefined;
  private isUnixSocket = false;
  /** See {@link stopServingAt}. */
  private closedIp: string | undefined;

  constructor(private readonly settings: ListenerSettings) {
    const { name, keyPair, limits, sink, isPublic = false } = settings;
    const isManagement = name === MANAGEMENT_LISTENER;
    const servesMembers = !isPublic && !isManagement;
    const onDqlite = servesMembers ? settings.onDqlite : undefined;
    this.deadlines = isManagement ? new BodyDeadlines(limits) : undefined;
    this.untrusted = new UntrustedConnections(limits.maxUntrustedConnections);
    this.identity = {
      name,
      address: '',
      isTls: keyPair !== undefined,
      draining: this.draining.signal,
      isPublic,
      ...(isManagement && { onAuthorized: (request, until) => this.exempt(request, until) }),
    };
    // Use the root context, because the HTTP server starts an interval that checks the timeouts of its connections.
    this.http = inRootContext(() =>
      isPublic
        ? createPublicHttpServer(sink.application, this.observing(sink))
        : createClusterHttpServer(
            this.observing(sink),
            isManagement ? { ...limits, requestTimeoutMs: 0 } : limits,
          ),
    );
    if (servesMembers && keyPair !== undefined) skipTracing(this.http, (it) => this.isRoutine(it));
    this.tls =
      keyPair === undefined
        ? undefined
        : new TlsTerminator(name, keyPair, this.http, limits, {
            requestsCertificate: servesMembers,
            isRecipient: settings.isRecipient,
            onSecure: (raw, secure) => {
              if (this.trackMember(secure)) this.untrusted.release(raw);
              this.serve(raw, secure);
            },
            onPlainHttp: isManagement ? (raw) => this.redirect(raw) : undefined,
            onDqlite:
              onDqlite === undefined
                ? undefined
                : (raw, head) => {
                    this.connections.forget(raw);
                    this.untrusted.release(raw);
                    onDqlite(raw, head);
                  },
          });
    this.acceptor = createServer(SOCKET_OPTIONS, (socket) => this.accept(socket));
  }

  /** The bound `ip:port`, or the path of a Unix socket. */
  get address(): string {
    return this.identity.address;
  }

  get isPublic(): boolean {
    return this.settings.isPublic === true;
  }

  /** `undefined` without TLS. */
  get keyPair(): ListenerKeyPair | undefined {
    return this.tls?.keyPair;
  }

  /**
   * Starts accepting connections.
   *
   * @throws the system error if the address cannot be bound
   */
  open(where: BindOptions): Promise<void> {
    // Use the root context, because every connection inherits the async context in which its server began to listen.
    return inRootContext(() => this.listen(where));
  }

  private async listen(where: BindOptions): Promise<void> {
    try {
      await once(this.acceptor.listen(where), 'listening');
    } catch (error) {
      this.http.close();
      throw error;
    }
    this.acceptor.on('error', () => {
      // Ignore a failure to accept one connection, such as running out of file descriptors. The others are not affected.
    });
    this.identity.address = boundAddress(this.acceptor, where);
    this.isUnixSocket = typeof this.acceptor.address() === 'string';
  }

  /** See {@link TlsTerminator.setKeyPair}. Does nothing on a listener without TLS. */
  setKeyPair(keyPair: ListenerKeyPair): void {
    this.tls?.setKeyPair(keyPair);
  }

  /**
   * Stops accepting immediately, lets in-flight requests finish, and destroys the remaining connections. A second call
   * waits for the same drain, and shortens it if its deadline is earlier.
   *
   * @param drainMs how long to wait, in milliseconds. With 0, connections are destroyed immediately. Default: the
   * listener's drain timeout, or the deadline of an earlier call.
   * @returns the number of connections that were destroyed, once none is left
   */
  close(drainMs?: number): Promise<number> {
    if (this.closing === undefined) {
      this.closing = this.drainAndClose(drainMs ?? this.settings.drainTimeoutMs);
    } else if (drainMs !== undefined) this.connections.shortenDrain(drainMs);
    return this.closing;
  }

  requests(): RoutedRequest[] {
    return this.connections.requests();
  }

  /** See {@link ListenerSet.waitForRequests}. */
  waitForRequests(timeoutMs: number): Promise<number> {
    return this.connections.waitForRequests(timeoutMs);
  }

  /** See {@link ListenerSet.stopServingAt}. */
  stopServingAt(ip: string, drainMs: number): Promise<void> {
    this.closedIp = ip;
    return this.connections.drainSome((raw) => isConnectedTo(raw, ip), drainMs);
  }

  private async drainAndClose(drainMs: number): Promise<number> {
    this.draining.abort();
    // Do not wait for the callback, which would also wait for sockets that were passed to another process.
    this.acceptor.close();
    const destroyed = await this.connections.drain(drainMs);
    this.http.close();
    // Wait one iteration of the event loop, by which the system has released the address.
    await nextTurn();
    return destroyed;
  }

  private accept(socket: Socket): void {
    if (this.draining.signal.aborted) {
      socket.destroy();
      return;
    }
    if (this.closedIp !== undefined && isConnectedTo(socket, this.closedIp)) {
      socket.destroy();
      return;
    }
    this.connections.add(socket);
    socket.on('error', () => {
      // The peer reset the connection. The `close` handler cleans up.
    });
    if (this.isUnixSocket) reportLoopbackAddress(socket);
    else if (!this.isPublic) this.untrusted.add(socket);
    if (this.tls === undefined) this.serve(socket, socket);
    else void this.tls.accept(socket);
  }

  /** Records each request in the connection tracking, and then passes it to `next`. */
  private observing(next: RequestSink): RequestSink {
    return {
      dispatch: (request, response) => {
        this.recordActivity(this.connections.begin(request, response));
        this.trackMember(request.socket);
        this.deadlines?.watch(request);
        next.dispatch(request, response);
      },
      dispatchUpgrade: (request, socket, head) => {
        // Reject a pipelined upgrade, which would take the socket away from the responses before it.
        if (hasResponse(socket)) return void socket.destroy();
        this.recordActivity(this.connections.upgrade(request, socket));
        this.trackMember(socket);
        next.dispatchUpgrade(request, socket, head);
      },
    };
  }

  /** Whether a request may be a heartbeat or a poll. Members also probe without a certificate, and before they have joined. */
  private isRoutine({ url = '', headers, socket }: IncomingMessage): boolean {
    if (!isCorePath(url)) return false;
    if (headers['user-agent'] === USER_AGENT) return true;
    const certificate = peerCertificateOf(socket);
    return certificate !== undefined && this.settings.isMember(certificate.fingerprint);
  }

  private exempt(request: IncomingMessage, until: AbortSignal): void {
    this.deadlines?.authorize(request);
    const raw = this.connections.socketOf(request);
    if (raw !== undefined) this.untrusted.exempt(raw, until);
  }

  private recordActivity(raw: Socket | undefined): void {
    if (raw !== undefined) this.untrusted.touch(raw);
  }

  /**
   * Tracks the connection if its client is a member. Call it for each request too, because a client can become a member
   * after its handshake.
   *
   * @returns whether the client is a member
   */
  private trackMember(stream: Duplex): boolean {
    const certificate = peerCertificateOf(stream);
    if (certificate === undefined) return false;
    const isTrusted = (): boolean =>
      this.settings.isMember(certificate.fingerprint) && isValidAt(certificate, currentDate());
    if (!isTrusted()) return false;
    this.settings.trusted?.track(stream, isTrusted);
    return true;
  }

  /** Uses the listener's HTTP server, so that its limits and timeouts apply. */
  private redirect(raw: Socket): void {
    this.serve(raw, raw, { ...this.identity, isTls: false, redirectsToTls: true });
    raw.resume();
  }

  private serve(raw: Socket, stream: Socket | TLSSocket, identity = this.identity): void {
    this.connections.wrap(raw, stream);
    markSocket(stream, identity);
    this.http.emit('connection', stream);
  }
}

/** A listener on `[::]` reports its IPv4 addresses in the mapped form. */
function isConnectedTo({ localAddress }: Socket, ip: string): boolean {
  return localAddress === ip || localAddress === `::ffff:${ip}`;
}

/**
 * A Unix socket connection has no remote address, but rate limiters, loggers and `trustProxy` need one. Loopback is
 * accurate, because the client is on this machine.
 */
function reportLoopbackAddress(socket: Socket): void {
  Object.defineProperty(socket, 'remoteAddress', { value: '127.0.0.1' });
}

function boundAddress(server: Server, where: BindOptions): string {
  const address = server.address();
  if (address === null || typeof address === 'string') return where.path ?? '';
  return address.family === 'IPv6'
    ? `[${address.address}]:${address.port}`
    : `${address.address}:${address.port}`;
}
