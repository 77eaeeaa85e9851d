/** Writes an envelope directly to a Node response, without Fastify or Nest. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { describeError, type ErrorReport } from '../errors/error-mapping.js';
import { ENVELOPE_CONTENT_TYPE, errorEnvelope, successEnvelope } from './envelope.js';

/** Name of the header that carries the machine-readable code of an error. Go clients ignore it. */
export const ERROR_CODE_HEADER = 'X-Microcluster-Error';

/** Name of the header that carries the reason of an error, which refines its code. */
export const ERROR_REASON_HEADER = 'X-Microcluster-Reason';

/** The headers that carry the code and the reason of an error. */
export function errorHeaders({
  code,
  reason,
}: Pick<ErrorReport, 'code' | 'reason'>): readonly (readonly [name: string, value: string])[] {
  return [
    ...(code === undefined ? [] : [[ERROR_CODE_HEADER, code] as const]),
    ...(reason === undefined ? [] : [[ERROR_REASON_HEADER, reason] as const]),
  ];
}

/**
 * The maximum number of bytes to drain from an unread request body. Draining lets the client read the response instead
 * of seeing a connection reset.
 */
const MAX_UNREAD_BODY = 16 * 1024 * 1024;

/** Sends a success envelope. Does nothing if the response has already started. */
export function respondWithSuccess(response: ServerResponse, metadata: unknown): void {
  respond(response, 200, successEnvelope(metadata));
}

/** Sends the error envelope for `error`, and returns its report. */
export function respondWithError(response: ServerResponse, error: unknown): ErrorReport {
  const report = describeError(error);
  respondWithReport(response, report);
  return report;
}

/** Sends the error envelope for an existing report. */
export function respondWithReport(response: ServerResponse, report: ErrorReport): void {
  if (response.headersSent || response.writableEnded) return;
  response.setHeader('X-Content-Type-Options', 'nosniff');
  for (const [name, value] of errorHeaders(report)) response.setHeader(name, value);
  const { status, text, field } = report;
  respond(response, status, errorEnvelope(status, text, field === undefined ? null : { field }));
  discardBody(response.req);
}

function respond(response: ServerResponse, status: number, text: string): void {
  if (response.headersSent || response.writableEnded) return;
  response.statusCode = status;
  response.setHeader('Content-Type', ENVELOPE_CONTENT_TYPE);
  response.setHeader('Content-Length', Buffer.byteLength(text));
  // Pass a string, which Node sends in the same write as the headers. A buffer needs a separate write.
  response.end(text);
}

/** Drains the rest of a request body, and disconnects a client that sends too much. */
export function discardBody(request: IncomingMessage): void {
  if (request.complete || request.destroyed) return;
  let discarded = 0;
  request.on('data', (chunk: Buffer) => {
    discarded += chunk.length;
    if (discarded > MAX_UNREAD_BODY) request.socket.destroy();
  });
  request.on('error', () => {
    // The client disconnected in the middle of its body. The response has already been written.
  });
  request.resume();
}
