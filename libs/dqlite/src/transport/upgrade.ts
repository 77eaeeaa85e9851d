/**
 * The constants and messages with which two members negotiate dqlite on the Core API port (protocol.md, "Database
 * tunnel").
 */

/** Offered in the ClientHello by Nest members; a server that selects it speaks dqlite at once. */
export const DQLITE_ALPN = 'x-microcluster-dqlite';

/** The exact response to an accepted upgrade request over TCP. The dqlite stream starts after it. */
export const UPGRADE_ACCEPTED = 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: dqlite\r\n\r\n';

/** The maximum size of an upgrade response. */
const MAX_RESPONSE_BYTES = 16_384;
const HEAD_END = Buffer.from('\r\n\r\n');

/** The upgrade request. It has no `Connection: Upgrade` header, because Go members send none. */
export function upgradeRequest(host: string): string {
  return (
    `POST /core/internal/database HTTP/1.1\r\nHost: ${host}\r\nUser-Agent: microcluster\r\n` +
    'Content-Length: 0\r\nUpgrade: dqlite\r\nX-Dqlite-Version: 1\r\n\r\n'
  );
}

/**
 * Parses the upgrade response in the bytes received so far.
 *
 * @returns the length of the response head if the upgrade was accepted; undefined if more bytes are needed
 * @throws Error if the upgrade was rejected, or the response is too long
 */
export function parseUpgradeResponse(received: Buffer): number | undefined {
  const end = received.indexOf(HEAD_END);
  if (end < 0) {
    if (received.length > MAX_RESPONSE_BYTES) throw new Error('the upgrade response is too long');
    return undefined;
  }
  const [statusLine = '', ...headers] = received.subarray(0, end).toString('latin1').split('\r\n');
  const status = /^HTTP\/1\.[01] (\d{3})(?: |$)/.exec(statusLine)?.[1];
  if (status === undefined) throw new Error('the upgrade response is not HTTP');
  if (status === '426') throw new Error('Upgrade needed');
  if (status !== '101') {
    throw new Error(`Dialing failed: expected status code 101 got ${status}`);
  }
  if (!headers.some((header) => /^upgrade:\s*dqlite\s*$/i.test(header))) {
    throw new Error('Missing or unexpected Upgrade header in response');
  }
  return end + HEAD_END.length;
}
