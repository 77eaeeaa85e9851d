/** Which listener a connection or an injected request came in on. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { UNIX_LISTENER } from '../access/listener-names.js';
import { RequestWithContext, type RequestPeer } from '../access/request-context.js';

/** One open listener, as requests see it. */
export interface ListenerIdentity {
  readonly name: string;
  /** `ip:port` it is bound to, or the path of a unix socket; empty until then. */
  address: string;
  /** Whether its connections are TLS. */
  readonly isTls: boolean;
  /** Aborts once the listener has stopped accepting: replies then tell the client to close. */
  readonly draining: AbortSignal;
  /** Whether it serves the whole application to everybody, as Nest would without the framework. */
  readonly isPublic?: boolean;
  /** Whether the request was injected or sent by a test, and only counts as arriving on this listener. */
  readonly isSimulated?: boolean;
  /** Replaces the trust decision for one injected request. A real listener never has one. */
  readonly assumedCaller?: AssumedCaller;
}

/** The caller that a test simulates. */
export interface AssumedCaller {
  readonly trusted: boolean;
  /** The calling member, if the caller is one. */
  readonly peer?: RequestPeer;
}

/** What requests that never crossed a socket count as. */
export const INJECTED: ListenerIdentity = {
  name: UNIX_LISTENER,
  address: '',
  isTls: false,
  isSimulated: true,
  draining: new AbortController().signal,
};

/** A request that knows its listener, which is asked for several times. */
export class ListenerRequest extends RequestWithContext {
  listener: ListenerIdentity | undefined;
}

const bySocket = new WeakMap<Duplex, ListenerIdentity>();
/** Of requests that no listener of ours has parsed. */
const byRequest = new WeakMap<IncomingMessage, ListenerIdentity>();

/** Marks every request that will come in on `socket`. */
export function markSocket(socket: Duplex, identity: ListenerIdentity): void {
  bySocket.set(socket, identity);
}

/** Marks one request that has no socket of ours. */
export function markRequest(request: IncomingMessage, identity: ListenerIdentity): void {
  if (request instanceof ListenerRequest) request.listener = identity;
  else byRequest.set(request, identity);
}

/** The listener of a request; `undefined` when it came in by none of ours. */
export function listenerOf(request: IncomingMessage): ListenerIdentity | undefined {
  if (request instanceof ListenerRequest) {
    return (request.listener ??= bySocket.get(request.socket));
  }
  return byRequest.get(request) ?? bySocket.get(request.socket);
}
