/** Builds the join token that a member hands out (protocol.md, "Join token"). */
import { encodeJoinToken } from '../../protocol/join-token.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustStore } from '../../state/trust/trust-store.js';

/** A token is built from its secret each time, so that it has the current cluster certificate and member addresses. */
export function encodeTokenOf(
  { identity, trust }: { readonly identity: MemberIdentity; readonly trust: TrustStore },
  secret: string,
): string {
  const addresses = trust.list().map((member) => member.address);
  return encodeJoinToken({
    secret,
    fingerprint: fingerprintOf(identity.cluster.certificate),
    joinAddresses: addresses.length === 0 ? [identity.address] : addresses,
  });
}
