/** Decides how long a connection to another member stays trusted. */
import type { Duplex } from 'node:stream';
import type { MemberIdentity } from '../member-identity.js';
import type { TrustStore } from './trust-store.js';

export interface OutboundTrust {
  readonly identity: Pick<MemberIdentity, 'trustsServer'>;
  readonly trust: Pick<TrustStore, 'list' | 'connections'>;
}

/**
 * Closes `stream` when its server's certificate is no longer trusted, or when the member at `address` is removed. All
 * members present the same certificate, so only the address identifies the member.
 *
 * @param address `undefined` if the connection must survive a removal
 */
export function trackOutbound(
  { identity, trust }: OutboundTrust,
  stream: Duplex,
  fingerprint: string,
  address: string | undefined,
): void {
  const name = trust.list().find((member) => member.address === address)?.name;
  trust.connections.track(
    stream,
    () =>
      identity.trustsServer(fingerprint) &&
      (name === undefined || trust.list().some((member) => member.name === name)),
  );
}
