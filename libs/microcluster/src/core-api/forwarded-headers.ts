/** Selects the headers that a forwarding member passes on (protocol.md, "Forwarding"; RFC 9110 7.6.1). */
import type { IncomingHttpHeaders } from 'node:http';

type Headers = Readonly<Record<string, string | readonly string[] | undefined>>;

/** These headers apply to one connection. */
const HOP_BY_HOP = [
  'connection',
  'http2-settings',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
];

/** The client generates these for the next request. */
const REGENERATED = ['content-length', 'expect', 'host'];

/** The headers of a request to send to its target. */
export function forwardedHeaders(headers: IncomingHttpHeaders): Record<string, string> {
  const kept = Object.entries(endToEndHeaders(headers)).filter(
    ([name]) => !REGENERATED.includes(name),
  );
  return Object.fromEntries(kept.map(([name, value]) => [name, [value].flat().join(', ')]));
}

/** Drops the headers of one connection, including those that `Connection` names. */
export function endToEndHeaders(headers: Headers): Record<string, string | readonly string[]> {
  const named = String(headers['connection'] ?? '').split(',');
  const dropped = new Set([...HOP_BY_HOP, ...named.map((name) => name.trim().toLowerCase())]);
  return Object.fromEntries(
    Object.entries(headers).flatMap(([name, value]) =>
      value === undefined || dropped.has(name) ? [] : [[name, value]],
    ),
  );
}
