/**
 * Limits HTTP pipelining. Node stops reading from a connection only when its responses queue up. While handlers have not
 * responded yet, it keeps every further request in memory.
 */
import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';

/** How many requests of a connection may wait behind the one that is being answered. */
const MAX_QUEUED = 32;
/** Load generators and proxies pipeline more deeply than any client of the framework's own listeners. */
export const MAX_QUEUED_PUBLIC = 128;

/** Passes requests to `serve`, and closes a connection on which more than `limit` are queued. */
export function limitPipelining(limit: number, serve: RequestListener): RequestListener {
  const queues = new WeakMap<Socket, { length: number }>();
  return (request, response) => {
    const { socket } = request;
    // A response gets the socket when all earlier responses have been sent.
    if (response.socket === null) {
      const queue = queues.get(socket) ?? { length: 0 };
      queues.set(socket, queue);
      queue.length += 1;
      response.once('socket', () => void (queue.length -= 1));
      if (queue.length > limit) socket.destroy();
    }
    // Check the socket, because the parser finishes its current chunk even after the socket has been destroyed.
    if (!socket.destroyed) serve(request, response);
  };
}

/**
 * Limits pipelining, and passes each request to `serve` only after the previous response. Access is then decided when
 * the request runs. Also, Node does not tell a queued response of a disconnect, so its handler might never end.
 */
export function serveInOrder(serve: RequestListener): RequestListener {
  return limitPipelining(MAX_QUEUED, (request, response) => {
    if (response.socket !== null) return serve(request, response);
    response.once('socket', () =>
      queueMicrotask(() => {
        if (!request.socket.destroyed) serve(request, response);
      }),
    );
  });
}
