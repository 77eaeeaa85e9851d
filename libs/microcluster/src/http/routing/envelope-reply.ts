/** Putting the envelope on what the user's handlers, filters and `@Res()` send through Fastify. */
import { STATUS_CODES } from 'node:http';
import { StreamableFile } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { MICROCLUSTER_ERRORS } from '../../errors/catalog.js';
import { messageOfBody, type ErrorReport } from '../../errors/error-mapping.js';
import { ENVELOPE_CONTENT_TYPE, errorEnvelope, successEnvelope } from '../../protocol/envelope.js';
import { errorHeaders } from '../../protocol/raw-response.js';
import { publicServerOf, routeAccessOf } from './route-access.js';

/** An error reply with details for programs. */
export interface BodyReport extends ErrorReport {
  /** Custom fields of an error body; `null` when it has none. */
  readonly details: unknown;
}

/** Fields of an error body of Nest that the envelope says in its own way. */
const STANDARD_FIELDS = new Set(['statusCode', 'message', 'error']);

/** Whether answers of this request travel in the envelope: not those of `@RawResponse()` and plain routes. */
export function takesEnvelope(request: FastifyRequest, reply: FastifyReply): boolean {
  if (publicServerOf(request) !== undefined) return false;
  const access = routeAccessOf(request);
  const isOurs = access === undefined ? request.is404 : !access.rawResponse;
  return isOurs && hasJsonType(reply);
}

/** Whether `body` is a value, rather than bytes or a stream that somebody formatted already. */
export function isEnvelopable(body: unknown, status: number): boolean {
  if (status === 204 || status === 304) return false;
  if (typeof body !== 'object' || body === null) return true;
  const isStream = 'pipe' in body || 'getReader' in body || body instanceof StreamableFile;
  return !isStream && !ArrayBuffer.isView(body) && !(body instanceof Response);
}

/** The envelope around a value that is sent with the status of `reply`. */
export function envelopeFor(reply: FastifyReply, body: unknown): string {
  const status = reply.statusCode;
  if (status < 400) return successEnvelope(body, status);
  const report = reportOfBody(body, status, reply.request.is404);
  markError(reply, report);
  return errorEnvelope(status, report.text, report.details);
}

/**
 * Sends a text that is an envelope already. As text, since Node sends that together with the headers, and bytes in a
 * write of their own.
 */
export function sendEnvelope(reply: FastifyReply, text: string): FastifyReply {
  reply.header('content-type', ENVELOPE_CONTENT_TYPE);
  // With a serializer, Fastify leaves the type as it is.
  return reply.serializer(asItIs).send(text);
}

/** Makes Fastify serialize `payload` in the envelope, if the route uses one. This covers handlers that use `@Res()`. */
export function serializeInEnvelope(
  request: FastifyRequest,
  reply: FastifyReply,
  payload: unknown,
): void {
  if (!takesEnvelope(request, reply)) return;
  const text = envelopeFor(reply, payload);
  reply.header('content-type', ENVELOPE_CONTENT_TYPE);
  reply.serializer(() => text);
}

function asItIs(text: string): string {
  return text;
}

/** Sends an error: in the envelope, or as Nest would where the route has none. */
export function replyWithReport(reply: FastifyReply, report: ErrorReport): FastifyReply {
  const { status, text, code } = report;
  reply.code(status);
  markError(reply, report);
  if (routeAccessOf(reply.request)?.rawResponse === true) {
    const body = { statusCode: status, message: text };
    return reply.send(code === undefined ? body : { ...body, errorCode: code });
  }
  return sendEnvelope(reply, errorEnvelope(status, text));
}

/**
 * Reads an error body as Nest or a filter of the user built it.
 *
 * @param isUnknownPath whether it is about a path without any handler, whose text the protocol fixes
 */
export function reportOfBody(sent: unknown, status: number, isUnknownPath = false): BodyReport {
  // An exception that was made of another error: Nest sends the text of the status alone.
  const body = sent instanceof Error ? undefined : sent;
  const fixed =
    isUnknownPath && status === 404 ? MICROCLUSTER_ERRORS.NOT_FOUND.template : undefined;
  const spoken = typeof body === 'string' && body !== '' ? body : messageOfBody(body);
  const text = fixed ?? spoken ?? STATUS_CODES[status] ?? 'Error';
  const code =
    typeof body === 'object' && body !== null && 'errorCode' in body ? body.errorCode : undefined;
  return {
    status,
    text,
    ...(typeof code === 'string' ? { code } : fixed !== undefined && { code: 'NOT_FOUND' }),
    isDefect: false,
    details: detailsOf(body),
  };
}

function detailsOf(body: unknown): unknown {
  if (typeof body !== 'object' || body === null || Array.isArray(body)) return null;
  const fields = Object.entries(body).filter(([name]) => !STANDARD_FIELDS.has(name));
  return fields.length === 0 ? null : Object.fromEntries(fields);
}

function markError(reply: FastifyReply, report: ErrorReport): void {
  reply.header('x-content-type-options', 'nosniff');
  for (const [name, value] of errorHeaders(report)) reply.header(name.toLowerCase(), value);
}

function hasJsonType(reply: FastifyReply): boolean {
  const type = reply.getHeader('content-type');
  return type === undefined || /^application\/json\s*(?:;|$)/i.test(String(type));
}
