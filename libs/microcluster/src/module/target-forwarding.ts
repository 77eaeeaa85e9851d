/** Connects `?target=` on the Core API and on the application's routes to the proxy that forwards requests. */
import { Readable, finished, pipeline, type Duplex } from 'node:stream';
import { BadRequestException } from '@nestjs/common';
import type { FastifyInstance, FastifyReply, FastifyRequest, preParsingHookHandler } from 'fastify';
import type { TargetProxy } from '../core-api/target-proxy.js';
import { toError } from '../errors/causes.js';
import { MicroclusterError } from '../errors/microcluster-error.js';
import { mayForward, targetIn, wrongMemberError } from '../http/access/forwarding.js';
import { keepBody, type ForwardToTarget } from '../http/access/proxy-target.interceptor.js';
import { requestContext } from '../http/access/request-context.js';
import { sendRaw } from '../http/core-router/send-raw.js';
import { requestTarget } from '../http/listeners/request-target.js';
import type { MicroclusterAdapter } from '../http/routing/microcluster-adapter.js';
import { protectedRequestOf } from '../http/routing/protected-request.js';
import { routeAccessIn } from '../http/routing/route-access.js';

/** The body of a forwarded request is buffered in memory. A larger body is rejected with 413. */
const MAX_BODY_BYTES = 64 * 1024 * 1024;

/** Forwards Core API requests, and buffers the bodies of application requests that may be forwarded. */
export function forwardTargets(adapter: MicroclusterAdapter, proxy: TargetProxy): void {
  adapter.setProxy((target, { method, path, query, headers, rawBody, signal }) =>
    proxy.forward(target, {
      method,
      path,
      query: query.toString(),
      headers,
      body: rawBody,
      signal,
    }),
  );
  adapter.setWebSocketProxy(async (target, { request, socket, head }) => {
    const { path, query } = requestTarget(request);
    const signal = abortWhenClosed(socket);
    const peer = await proxy.forwardWebSocket(target, {
      path,
      query,
      headers: request.headers,
      signal,
    });
    if (peer === undefined) return false;
    peer.write(head);
    // If either socket fails, `pipeline` destroys the other.
    pipeline(socket, peer, () => undefined);
    pipeline(peer, socket, () => undefined);
    return true;
  });
  const fastify: FastifyInstance = adapter.getInstance();
  fastify.addHook('onRoute', (route) => {
    if (routeAccessIn(route.config)?.rule.proxyTarget !== true) return;
    route.preParsing = [bufferIfForwarded, route.preParsing ?? []].flat();
  });
}

/** Uses a callback, because a promise would slow down every request that is not forwarded. */
const bufferIfForwarded: preParsingHookHandler = (request, _reply, payload, done) => {
  const target = mayForward(requestContext(request)) && targetIn(requestTarget(request.raw).query);
  if (target) void bufferPayload(request, payload, done);
  else done(null, payload);
};

async function bufferPayload(
  request: FastifyRequest,
  payload: AsyncIterable<unknown>,
  done: (error: Error | null, payload?: Readable) => void,
): Promise<void> {
  let body: Buffer;
  try {
    body = await collect(payload);
  } catch (error) {
    done(toError(error));
    return;
  }
  keepBody(request.raw, body);
  done(null, Object.assign(Readable.from([body]), { receivedEncodedLength: body.length }));
}

/** Creates the `FORWARD_TO_TARGET` function, which the interceptor of `@ProxyTarget()` calls. */
export function forwarderOf(proxy: TargetProxy): ForwardToTarget {
  return async (target, request, reply, body) => {
    const { path, query } = requestTarget(request.raw);
    if (!mayForward(requestContext(request))) {
      // Throw Nest's exception, which the filters of a public server expect.
      const cause = wrongMemberError(query, proxy.ownName);
      if (cause !== undefined) throw new BadRequestException(cause.message, { cause });
      return false;
    }
    const { method, headers } = request;
    const signal = abortWhenEnded(reply);
    const report = protectedRequestOf(request)?.startHandler();
    try {
      const response = await proxy.forward(target, { method, path, query, headers, body, signal });
      report?.();
      if (response === undefined) return false;
      // With those of a protected route, the listeners of a stream pipeline exceed the number at which Node warns.
      reply.raw.setMaxListeners(20);
      await sendRaw(reply.hijack().raw, response);
    } catch (error) {
      // The target may continue after the caller has left, which is not a server error either.
      if (!signal.aborted) report?.({ error });
      if (!signal.aborted || reply.raw.errored) throw error;
    }
    return true;
  };
}

function abortWhenClosed(socket: Duplex): AbortSignal {
  const controller = new AbortController();
  const abort = () =>
    controller.abort(new Error('The client disconnected before the WebSocket was established'));
  if (socket.destroyed) abort();
  else socket.once('close', abort);
  return controller.signal;
}

/** Aborts when the client has disconnected, even while a guard ran, or has got a response, such as a timeout's. */
function abortWhenEnded(reply: FastifyReply): AbortSignal {
  const controller = new AbortController();
  finished(reply.raw, () =>
    controller.abort(new Error('The client no longer waits for the response')),
  );
  return controller.signal;
}

async function collect(payload: AsyncIterable<unknown>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of payload) {
    const bytes =
      typeof chunk === 'string' || chunk instanceof Uint8Array
        ? Buffer.from(chunk)
        : Buffer.alloc(0);
    size += bytes.length;
    if (size > MAX_BODY_BYTES)
      throw new MicroclusterError('BODY_TOO_LARGE', { limit: MAX_BODY_BYTES });
    chunks.push(bytes);
  }
  return Buffer.concat(chunks);
}
