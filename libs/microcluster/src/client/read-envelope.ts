/** Extracts the payload or the error from a response (protocol.md, "Envelope"). */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { MicroclusterClientError } from '../errors/client-error.js';
import { parseJson } from '../protocol/json.js';
import { peerKindOf } from './peer-kind.js';

/** An unparsed response. */
export interface ReplyText {
  /** HTTP status. */
  readonly status: number;
  /** Reason phrase of the status line. */
  readonly statusText: string;
  readonly text: string;
  /** With lowercase names. Without them, an error has no retry delay, no reason and no kind of peer. */
  readonly headers?: Readonly<Record<string, unknown>>;
}

/**
 * Returns the `metadata` of a response.
 *
 * @param url names the request in errors
 * @throws MicroclusterClientError `REPLIED` with the peer's status and message, or `BAD_REPLY`
 */
export function readEnvelope(reply: ReplyText, url: string): unknown {
  const { status, statusText, text, headers } = reply;
  const retryAfterMs = retryDelay(headerOf(reply, 'retry-after'));
  const body = parseOrUndefined(text);
  const reason = isOutcomeUnknown(reply, body)
    ? 'OUTCOME_UNKNOWN'
    : headerOf(reply, 'x-microcluster-reason');
  if (!isEnvelope(body)) {
    if (status !== 200) {
      throw MicroclusterClientError.replied(
        status,
        `Failed to fetch "${url}": "${`${status} ${statusText}`.trim()}"`,
        undefined,
        retryAfterMs,
        reason,
      );
    }
    throw MicroclusterClientError.local(
      'BAD_REPLY',
      `The response to ${url} is not a Core API response; check that the server is a daemon and not a proxy`,
    );
  }
  if (body.type === 'error') {
    const message = typeof body.error === 'string' && body.error !== '' ? body.error : statusText;
    const kind = headers && peerKindOf(status, headers);
    throw MicroclusterClientError.replied(
      status,
      message,
      body.metadata,
      retryAfterMs,
      reason,
      kind,
    );
  }
  return body.metadata;
}

/** The message and the details of an error envelope, or `undefined` for any other text. */
export function parseErrorEnvelope(
  text: string,
): { readonly error: string; readonly metadata: unknown } | undefined {
  const body = parseOrUndefined(text);
  if (!isEnvelope(body) || body.type !== 'error' || typeof body.error !== 'string')
    return undefined;
  return { error: body.error, metadata: body.metadata };
}

function headerOf({ headers }: ReplyText, name: string): string | undefined {
  const value = headers?.[name];
  return typeof value === 'string' ? value : undefined;
}

/** A route without the envelope has the code in its body. */
function isOutcomeUnknown(reply: ReplyText, body: unknown): boolean {
  const hasCode = typeof body === 'object' && body !== null && 'errorCode' in body;
  return (hasCode ? body.errorCode : headerOf(reply, 'x-microcluster-error')) === 'OUTCOME_UNKNOWN';
}

/** Converts a `Retry-After` header, in seconds or as a date, to milliseconds (RFC 9110 10.2.3). */
export function retryDelay(
  header: string | undefined,
  now = currentDate().getTime(),
): number | undefined {
  if (header === undefined) return undefined;
  if (/^\d{1,9}$/.test(header.trim())) return Number(header) * 1_000;
  const date = Date.parse(header);
  return Number.isNaN(date) ? undefined : Math.max(0, date - now);
}

interface Envelope {
  readonly type: unknown;
  readonly error?: unknown;
  readonly metadata?: unknown;
}

function isEnvelope(body: unknown): body is Envelope {
  return (
    typeof body === 'object' && body !== null && 'type' in body && typeof body.type === 'string'
  );
}

function parseOrUndefined(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}
