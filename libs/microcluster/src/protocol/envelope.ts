/** The success and error envelopes of Core API responses (protocol.md, "Envelope"). */
import { stringifyJson } from './json.js';

/** The Content-Type of every response with an envelope. */
export const ENVELOPE_CONTENT_TYPE = 'application/json';

/**
 * The body of a success response. It ends with one newline.
 *
 * @param metadata the payload. `undefined` becomes `{}`, and `null` stays `null`.
 * @param status the HTTP status, default 200
 * @throws TypeError if the payload cannot be serialized as JSON
 */
export function successEnvelope(metadata: unknown, status = 200): string {
  const payload = stringifyJson(metadata === undefined ? {} : metadata);
  return `{"type":"sync","status":"Success","status_code":${status},"operation":"","error_code":0,"error":"","metadata":${payload}}\n`;
}

/**
 * The body of an error response. It ends with two newlines, and `<`, `>` and `&` are escaped.
 *
 * @param status the HTTP status
 * @param text the error message
 * @param metadata machine-readable details, which Go clients ignore
 * @throws TypeError if `metadata` cannot be serialized as JSON
 */
export function errorEnvelope(status: number, text: string, metadata: unknown = null): string {
  const error = stringifyJson(text, { escapeHtml: true });
  const details = stringifyJson(metadata, { escapeHtml: true });
  return `{"type":"error","status":"","status_code":0,"operation":"","error_code":${status},"error":${error},"metadata":${details}}\n\n`;
}
