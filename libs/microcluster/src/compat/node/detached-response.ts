/** Sends an ordinary HTTP response to an upgrade request, after Node's parser has released its socket. */
import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { requireApi, requireMethods } from '../require-api.js';

const SWITCHING_PROTOCOLS = 101;

/**
 * Creates a response on `socket` and passes it to `respond`. The connection closes after the response.
 *
 * No parser is left to read a request body, so the request appears to have none.
 */
export function respondDetached(
  request: IncomingMessage,
  socket: Duplex,
  respond: (response: ServerResponse) => void,
): void {
  if (!(socket instanceof Socket)) {
    socket.destroy();
    return;
  }
  socket.on('error', () => {
    // The client disconnected before it received the response.
  });
  const response = new ServerResponse(request);
  response.assignSocket(socket);
  response.on('finish', () => {
    response.detachSocket(socket);
  });
  closeAfterResponse(response, socket);
  if (!request.complete) request.push(null);
  respond(response);
}

/**
 * Closes `socket` after `response`. Without a parser, the socket would serve no further request and never time out.
 * If the upgrade succeeds, the socket stays open.
 */
export function closeAfterResponse(response: ServerResponse, socket: Socket): void {
  response.shouldKeepAlive = false;
  response.on('finish', () => {
    if (response.statusCode !== SWITCHING_PROTOCOLS) socket.destroySoon();
  });
}

/** Whether a response to an earlier request still uses `socket`. Attaching a second response would throw. */
export function hasResponse(socket: Duplex): boolean {
  return Reflect.get(socket, '_httpMessage') instanceof ServerResponse;
}

/** @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if a response cannot be attached to a socket */
export function checkDetachedResponse(): void {
  const methods = ['assignSocket', 'detachSocket'];
  requireMethods(ServerResponse.prototype, methods, 'Node.js', 'ServerResponse');
  const socket = new Socket();
  new ServerResponse(new IncomingMessage(socket)).assignSocket(socket);
  const isAttached = hasResponse(socket);
  socket.destroy();
  requireApi(isAttached, 'Node.js', 'socket._httpMessage');
}
