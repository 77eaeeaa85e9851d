/** Closes a connection so that a client that is still sending its body can read the response (RFC 9112, 9.6). */
import type { IncomingMessage } from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import { interceptClose } from '../../compat/node/http-server.js';

/** How long a client may continue to send after the response, in milliseconds. */
const LINGER_MS = 10_000;
/** How many bytes it may send in that time. */
const LINGER_BYTES = 16 * 1024 * 1024;
/** How long a client that has finished sending has to close the connection, in milliseconds. */
const GRACE_MS = 1_000;

/**
 * Makes the connection of `request` linger when it closes. Closing a socket with unread data sends a TCP reset, which
 * discards a response that the client has not read yet. Many clients read only after they have sent the whole body.
 */
export function lingerOnClose(request: IncomingMessage): void {
  const { socket, headers } = request;
  const hasBody =
    headers['content-length'] !== undefined || headers['transfer-encoding'] !== undefined;
  if (!hasBody) return;
  interceptClose(socket, (closeNow) => {
    if (request.complete || socket.destroyed) return closeNow();
    discardInput(request, socket);
    socket.end();
  });
}

/**
 * Sends the final response on a connection whose data could not be parsed, and then lingers in the same way.
 *
 * @param socket a socket for which Node's parser has reported an error
 */
export function endLingering(socket: Duplex, rawResponse: string): void {
  // Detach the parser, which would report each further chunk as another error.
  socket.removeAllListeners('data');
  discardInput(socket, socket);
  socket.end(rawResponse);
}

/** Discards the rest of `source`, up to the time and size limits, and then destroys `socket`. */
function discardInput(source: Readable, socket: Duplex): void {
  let received = 0;
  const destroy = () => {
    socket.destroy();
  };
  let timer = setTimeout(destroy, LINGER_MS);
  socket.once('close', () => {
    clearTimeout(timer);
  });
  source.on('data', (chunk: Buffer) => {
    received += chunk.length;
    if (received > LINGER_BYTES) destroy();
  });
  source.once('end', () => {
    clearTimeout(timer);
    timer = setTimeout(destroy, GRACE_MS);
  });
  source.on('error', destroy);
  source.resume();
}
