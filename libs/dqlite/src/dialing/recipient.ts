/**
 * States in the TLS ClientHello which member a connection is meant for (protocol.md, "Recipient"). All members present
 * the same certificate, and Raft messages name only their sender, so nothing else reveals that an IP has passed to
 * another member.
 */

const PREFIX = 'x-microcluster-to:';
/** An ALPN name has at most 255 bytes, so a long address takes several. */
const PART = /.{1,200}/g;

/** A fatal `unrecognized_name` alert (RFC 8446 6.2), with which a member rejects a connection for another address. */
export const WRONG_RECIPIENT_ALERT: Buffer = Buffer.from([21, 3, 3, 0, 2, 2, 112]);

/** The ALPN names that carry `address`. A server never selects them, and one that does not know them ignores them. */
export function recipientProtocols(address: string | undefined): string[] {
  // Remove an IPv6 zone, because it names an interface of the client.
  const parts = address?.replace(/%[^\]]*/, '').match(PART) ?? [];
  return parts.map((part) => PREFIX + part);
}

/** The address in the protocols that a client offers, if there is one. */
export function recipientIn(protocols: readonly string[]): string | undefined {
  const parts = protocols.filter((protocol) => protocol.startsWith(PREFIX));
  return parts.length === 0 ? undefined : parts.map((part) => part.slice(PREFIX.length)).join('');
}
