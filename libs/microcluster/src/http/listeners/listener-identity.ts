/** Records which listener received a connection or an injected request. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Actor } from '../access/actor.js';
import { UNIX_LISTENER } from '../access/listener-names.js';
import { RequestWithContext, type RequestPeer } from '../access/request-context.js';

/** The properties of a listener that request handling depends on. */
export interface ListenerIdentity {
  readonly name: string;
  /** The bound `ip:port`, or the path of a Unix socket. Empty until the listener is bound. */
  address: string;
  /** Whether its connections use TLS. */
  readonly isTls: boolean;
  /** Whether the connection sent plain HTTP to the management server's TLS port. It reaches no route. */
  readonly redirectsToTls?: boolean;
  /** Aborts when the listener stops accepting connections. Responses then include `Connection: close`. */
  readonly draining: AbortSignal;
  /** Whether it is a public server, which serves the application to any client as plain Nest would. */
  readonly isPublic?: boolean;
  /** Whether the request was injected or sent by a test, and only counts as arriving on this listener. */
  readonly isSimulated?: boolean;
  /** Replaces the trust decision for one injected request. A real listener never has one. */
  readonly assumedCaller?: AssumedCaller;
  /** Replaces authentication for one request that is injected into the management server or a public server. */
  readonly assumedActor?: Actor;
  /** Lifts the limits for unauthenticated clients from one request to the management server. */
  readonly onAuthorized?: (request: IncomingMessage, until: AbortSignal) => void;
}

/** The caller that a test simulates. */
export interface AssumedCaller {
  readonly trusted: boolean;
  /** The calling member, if the caller is one. */
  readonly peer?: RequestPeer;
}

/** The default listener of injected requests. */
export const INJECTED: ListenerIdentity = {
  name: UNIX_LISTENER,
  address: '',
  isTls: false,
  isSimulated: true,
  draining: new AbortController().signal,
};

/** A request that caches its listener, which is looked up several times per request. */
export class ListenerRequest extends RequestWithContext {
  listener: ListenerIdentity | undefined;
}

const bySocket = new WeakMap<Duplex, ListenerIdentity>();
/** The listeners of requests that no listener has parsed, such as injected ones. */
const byRequest = new WeakMap<IncomingMessage, ListenerIdentity>();

/** Assigns a listener to all requests that will arrive on `socket`. */
export function markSocket(socket: Duplex, identity: ListenerIdentity): void {
  bySocket.set(socket, identity);
}

/** Assigns a listener to one request that did not arrive on a listener's socket. */
export function markRequest(request: IncomingMessage, identity: ListenerIdentity): void {
  if (request instanceof ListenerRequest) request.listener = identity;
  else byRequest.set(request, identity);
}

/** The listener of a request, or `undefined` if it has none. */
export function listenerOf(request: IncomingMessage): ListenerIdentity | undefined {
  if (request instanceof ListenerRequest) {
    return (request.listener ??= bySocket.get(request.socket));
  }
  return byRequest.get(request) ?? bySocket.get(request.socket);
}
