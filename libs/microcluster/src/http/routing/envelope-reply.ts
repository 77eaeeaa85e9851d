/** Wraps the responses of the application's handlers, filters and `@Res()` in the Core API's envelope. */
import { STATUS_CODES } from 'node:http';
import { StreamableFile } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { MICROCLUSTER_ERRORS } from '../../errors/catalog.js';
import { messageOfBody, type ErrorReport } from '../../errors/error-mapping.js';
import { ENVELOPE_CONTENT_TYPE, errorEnvelope, successEnvelope } from '../../protocol/envelope.js';
import { errorHeaders } from '../../protocol/raw-response.js';
import { publicServerOf, routeAccessOf } from './route-access.js';

/** An error report with machine-readable details. */
export interface BodyReport extends ErrorReport {
  /** The custom fields of the error body, or `null` if it has none. */
  readonly details: unknown;
}

/** The fields of Nest's error body that have an equivalent in the envelope. */
const STANDARD_FIELDS = new Set(['statusCode', 'message', 'error']);

/** Whether the response uses the envelope. Public servers, `@RawResponse()` and routes without a controller do not. */
export function usesEnvelope(request: FastifyRequest, reply: FastifyReply): boolean {
  if (publicServerOf(request) !== undefined) return false;
  const access = routeAccessOf(request);
  const isEnveloped = access === undefined ? request.is404 : !access.rawResponse;
  return isEnveloped && hasJsonType(reply);
}

/** Whether `body` is a value to serialize, and not bytes or a stream that is already formatted. */
export function isEnvelopable(body: unknown, status: number): boolean {
  if (status === 204 || status === 304) return false;
  if (typeof body !== 'object' || body === null) return true;
  const isStream = 'pipe' in body || 'getReader' in body || body instanceof StreamableFile;
  return !isStream && !ArrayBuffer.isView(body) && !(body instanceof Response);
}

/** Serializes `body` in the envelope that matches the status of `reply`. */
export function envelopeFor(reply: FastifyReply, body: unknown): string {
  const status = reply.statusCode;
  if (status < 400) return successEnvelope(body, status);
  const report = reportOfBody(body, status, reply.request.is404);
  markError(reply, report);
  return errorEnvelope(status, report.text, report.details);
}

/**
 * Sends a serialized envelope. It is sent as a string because Node writes a string together with the headers, whereas a
 * buffer needs a second write.
 */
export function sendEnvelope(reply: FastifyReply, text: string): FastifyReply {
  reply.header('content-type', ENVELOPE_CONTENT_TYPE);
  // Set a serializer, so that Fastify does not change the Content-Type.
  return reply.serializer(String).send(text);
}

/** Makes Fastify serialize `payload` in the envelope, if the route uses one. This covers handlers that use `@Res()`. */
export function serializeInEnvelope(
  request: FastifyRequest,
  reply: FastifyReply,
  payload: unknown,
): void {
  if (!usesEnvelope(request, reply)) return;
  const text = envelopeFor(reply, payload);
  reply.header('content-type', ENVELOPE_CONTENT_TYPE);
  reply.serializer(() => text);
}

/** Sends an error in the envelope, or in Nest's format if the route does not use the envelope. */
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
 * Converts an error body from Nest or from one of the application's filters to a report.
 *
 * @param isUnknownPath whether the path has no handler, in which case the protocol fixes the message
 */
export function reportOfBody(sent: unknown, status: number, isUnknownPath = false): BodyReport {
  // For an exception that wraps another error, Nest sends only the status text.
  const body = sent instanceof Error ? undefined : sent;
  const fixed =
    isUnknownPath && status === 404 ? MICROCLUSTER_ERRORS.NOT_FOUND.template : undefined;
  const message = typeof body === 'string' && body !== '' ? body : messageOfBody(body);
  const text = fixed ?? message ?? STATUS_CODES[status] ?? 'Error';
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
