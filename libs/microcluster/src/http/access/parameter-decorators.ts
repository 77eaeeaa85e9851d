/** Parameter decorators that inject the request context into a handler. */
import { createParamDecorator, type ExecutionContext } from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { clientContext } from './gateway-clients.js';
import { UNKNOWN_ORIGIN, requestContext, type RequestContext } from './request-context.js';

/**
 * Returns the caller and the listener of a request, or of a gateway's message. Use it in guards, interceptors and
 * filters. In a GraphQL resolver or a microservice, the caller is always untrusted.
 *
 * @example
 * canActivate(context: ExecutionContext) { return callerOf(context).peer?.name === 'c1'; }
 */
export function callerOf(context: ExecutionContext): RequestContext {
  // Applications' unit tests pass a context that has only `switchToHttp()`.
  const type = context.getType?.() ?? 'http';
  if (type === 'http') return requestContext(context.switchToHttp().getRequest<FastifyRequest>());
  return type === 'ws' ? clientContext(context.switchToWs().getClient()) : UNKNOWN_ORIGIN;
}

/**
 * Injects the calling member, as `RequestPeer | undefined`. It is `undefined` for all other callers. This includes
 * callers on the control socket, which are trusted but are not members (protocol.md, "Trust").
 */
export const Peer = createParamDecorator(
  (_data: unknown, context: ExecutionContext) => callerOf(context).peer,
);

/**
 * Injects the name of the listener that received the request: `unix`, `core`, `pre-init` or the name of an additional
 * server.
 */
export const Listener = createParamDecorator(
  (_data: unknown, context: ExecutionContext) => callerOf(context).listener,
);

/**
 * Injects whether a trusted caller marked the request as a notification. A notification has already been fanned out and
 * must not be forwarded to further members (protocol.md, "Notifications").
 */
export const IsNotification = createParamDecorator(
  (_data: unknown, context: ExecutionContext) => callerOf(context).isNotification,
);
