/** Sends a response without the envelope. */
import type { ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { RawReply } from './core-route.js';

/**
 * Resolves when the response has been sent, or the client has disconnected. A stream is sent with backpressure.
 *
 * @throws the error of the stream. The connection is then closed, so that the client notices the truncation.
 */
export async function sendRaw(
  response: ServerResponse,
  { status, headers, body }: RawReply,
): Promise<void> {
  const isBuffered = typeof body === 'string' || Buffer.isBuffer(body);
  // Close the source here. `pipeline` throws if its destination has closed, and leaves the source open.
  if (response.destroyed || response.writableEnded) {
    if (!isBuffered) body.destroy();
    return;
  }
  // Nest has sent the headers of a forwarded `@Sse()` request.
  if (!response.headersSent) {
    response.statusCode = status;
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
    if (isBuffered) response.setHeader('Content-Length', Buffer.byteLength(body));
    // The first chunk of a stream without a length, such as an event, can take any time.
    else if (!response.hasHeader('Content-Length')) response.flushHeaders();
  }
  if (isBuffered) return void response.end(body);
  let hasClientLeft = false;
  response.prependOnceListener('close', () => (hasClientLeft = body.errored === null));
  try {
    await pipeline(body, response);
  } catch (error) {
    // The client disconnected in the middle of the response. That is not a server error.
    if (!hasClientLeft) throw error;
  }
}
