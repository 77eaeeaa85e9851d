/** What a public server answers where there is no application to answer: the words of Fastify and Nest. */
import type { ServerResponse } from 'node:http';
import type { FastifyAdapter } from '@nestjs/platform-fastify';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { runSecurityHook } from '../../compat/nest/security-hook.js';

/** The body of an answer while the application starts, waits or stops. */
export const UNAVAILABLE = {
  error: 'Service Unavailable',
  message: 'Service Unavailable',
  statusCode: 503,
} as const;

/** Answers 503 and ends the connection, so that a load balancer looks for another member. */
export function answerUnavailable(response: ServerResponse): void {
  const body = JSON.stringify(UNAVAILABLE);
  response.writeHead(503, {
    'Content-Type': 'application/json',
    'Content-Length': Buffer.byteLength(body),
    Connection: 'close',
  });
  response.end(body);
}

/** Answers a URL that the router cannot read as the adapter of Nest does. */
export function refuseAsNest(
  adapter: FastifyAdapter,
  error: Error,
  request: FastifyRequest,
  reply: FastifyReply,
): void {
  runSecurityHook(adapter, request, reply);
  void reply.send(error);
}
