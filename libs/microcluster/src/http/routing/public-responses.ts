/** The responses of a public server when the application cannot respond. They match those of Fastify and Nest. */
import type { ServerResponse } from 'node:http';
import type { FastifyAdapter } from '@nestjs/platform-fastify';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { runSecurityHook } from '../../compat/nest/security-hook.js';

/** The response body while the application is starting, waiting for an upgrade or shutting down. */
export const UNAVAILABLE = {
  error: 'Service Unavailable',
  message: 'Service Unavailable',
  statusCode: 503,
} as const;

/** Responds with 503 and closes the connection, so that a load balancer tries another member. */
export function sendUnavailable(response: ServerResponse): void {
  const body = JSON.stringify(UNAVAILABLE);
  response.writeHead(503, {
    'Content-Type': 'application/json',
    'Content-Length': Buffer.byteLength(body),
    Connection: 'close',
  });
  response.end(body);
}

/** Responds to a malformed URL in the same way as Nest's adapter. */
export function rejectMalformedUrl(
  adapter: FastifyAdapter,
  error: Error,
  request: FastifyRequest,
  reply: FastifyReply,
): void {
  runSecurityHook(adapter, request, reply);
  void reply.send(error);
}
