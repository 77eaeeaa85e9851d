/** Selects the headers of a request that is forwarded to another member (protocol.md, "Forwarding"; RFC 9110 7.6.1). */
import type { IncomingHttpHeaders } from 'node:http';

/** These headers apply to one connection, or are generated again for the next. */
const HOP_BY_HOP = new Set([
  'connection',
  'content-length',
  'expect',
  'host',
  'http2-settings',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);

/**
 * These headers request a compressed, partial or conditional response. This member needs the complete envelope, because
 * it parses the response.
 */
const RESPONSE_MODIFIERS = new Set([
  'accept-encoding',
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-range',
  'if-unmodified-since',
  'range',
]);

/** Returns the headers to forward. Headers that `Connection` names are dropped too. */
export function forwardedHeaders(headers: IncomingHttpHeaders): Record<string, string> {
  const named = (headers.connection ?? '').split(',').map((name) => name.trim().toLowerCase());
  const dropped = new Set([...HOP_BY_HOP, ...RESPONSE_MODIFIERS, ...named]);
  const kept: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers)) {
    if (value === undefined || dropped.has(name)) continue;
    kept[name] = Array.isArray(value) ? value.join(', ') : value;
  }
  return kept;
}
