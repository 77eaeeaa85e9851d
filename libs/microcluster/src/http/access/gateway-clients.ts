/** Identifies the sender of a gateway's message by the request with which it connected. */
import type { IncomingMessage } from 'node:http';
import { socketOf } from '../../compat/ws/client-socket.js';
import { UNKNOWN_ORIGIN, type RequestContext } from './request-context.js';

/** By request and by socket, because a Socket.IO client keeps the former, and a `ws` client the latter. */
const handshakes = new WeakMap<object, () => RequestContext>();

/**
 * Records a request that may connect a client to a gateway.
 *
 * @param authenticate runs again for each message, because a Socket.IO session outlives the connections that are closed
 *   when a caller loses its trust
 */
export function recordHandshake(
  request: IncomingMessage,
  authenticate: () => RequestContext,
): void {
  handshakes.set(request, authenticate).set(request.socket, authenticate);
}

/** The current context of a gateway's client. It grants nothing if the client did not connect through a listener. */
export function clientContext(client: { readonly request?: object }): RequestContext {
  const handshake = socketOf(client) ?? client.request;
  return (handshake && handshakes.get(handshake)?.()) ?? UNKNOWN_ORIGIN;
}
