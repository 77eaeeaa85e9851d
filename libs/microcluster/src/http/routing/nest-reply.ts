/** The differences between Nest's responses and those of a cluster listener, other than the success envelope. */
import type { ServerResponse } from 'node:http';
import type { FastifyReply } from 'fastify';
import { ENVELOPE_CONTENT_TYPE, errorEnvelope } from '../../protocol/envelope.js';
import { errorHeaders } from '../../protocol/raw-response.js';
import { listenerOf } from '../listeners/listener-identity.js';
import { isEnvelopable, reportOfBody } from './envelope-reply.js';
import { recordedAccessOf, publicServerOf, routeAccessOf } from './route-access.js';

/** Nest passes Node's response, not Fastify's reply, for middleware and for the errors that middleware throws. */
export function isFastifyReply(response: ServerResponse | FastifyReply): response is FastifyReply {
  return 'request' in response;
}

/** The status to send in place of Nest's `status`. */
export function replyStatus(reply: FastifyReply, status: number): number {
  // Respond with 404, because Fastify checks the size and type of a body even if the path has no route.
  if (reply.request.is404 && (status === 413 || status === 415)) return 404;
  return status;
}

/** Replaces the 201 that Nest sets by default for a POST with 200. An explicit `@HttpCode(201)` is kept. */
export function withoutImpliedCreated(
  response: ServerResponse | FastifyReply,
  status: number,
): number {
  if (status !== 201 || !isFastifyReply(response)) return status;
  if (publicServerOf(response.request) !== undefined) return status;
  return routeAccessOf(response.request)?.impliesCreated === true ? 200 : status;
}

/**
 * Wraps an error from middleware in the envelope, and sets the matching headers on `response`.
 *
 * @returns `undefined` if `body` must be sent unchanged
 */
export function rawErrorBody(
  response: ServerResponse,
  body: unknown,
  status: number,
): Buffer | undefined {
  const { req: request } = response;
  const isPlain =
    listenerOf(request)?.isPublic === true || recordedAccessOf(request)?.rawResponse === true;
  if (status < 400 || isPlain || !isEnvelopable(body, status)) return undefined;
  const report = reportOfBody(body, status);
  response.setHeader('Content-Type', ENVELOPE_CONTENT_TYPE);
  response.setHeader('X-Content-Type-Options', 'nosniff');
  for (const [name, value] of errorHeaders(report)) response.setHeader(name, value);
  return Buffer.from(errorEnvelope(status, report.text, report.details), 'utf8');
}
