/** Decides whether a caller is trusted, from the listener, the client certificate and the Host header. */
import { Address } from '../../protocol/address.js';
import type { TrustedPeer } from './daemon-view.js';
import { PRE_INIT_LISTENER, UNIX_LISTENER } from './listener-names.js';

/** The certificate that a TLS client presented. */
export interface PresentedCertificate {
  /** Lowercase hex SHA-256 of the DER. */
  readonly fingerprint: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
}

/** All inputs of the decision. */
export interface TrustInput {
  readonly listener: string;
  /** The Host header, or `undefined` if the request has none. */
  readonly host: string | undefined;
  /** The addresses that are valid in the Host header on this listener. */
  readonly ownAddresses: readonly string[];
  readonly certificate: PresentedCertificate | undefined;
  readonly now: Date;
  readonly preInitTrustsEverybody: boolean;
  readonly trustedMember: (fingerprint: string) => TrustedPeer | undefined;
}

/** Whether the caller is trusted and, if it is a member, which one. */
export interface TrustDecision {
  readonly trusted: boolean;
  readonly peer?: TrustedPeer & { readonly fingerprint: string };
}

const UNTRUSTED: TrustDecision = { trusted: false };

/**
 * Implements the rules of protocol.md, "Trust". Before initialization, the pre-init listener trusts every caller. No
 * other network listener does.
 */
export function decideTrust(input: TrustInput): TrustDecision {
  if (input.listener === UNIX_LISTENER) return { trusted: true };
  if (input.listener === PRE_INIT_LISTENER && input.preInitTrustsEverybody)
    return { trusted: true };
  const { certificate } = input;
  // Most untrusted callers present no certificate and may use any host name, so their Host header is not parsed.
  if (certificate === undefined) return UNTRUSTED;
  if (!isOwnHost(input.host, input.ownAddresses)) return UNTRUSTED;
  if (!isValidAt(certificate, input.now)) return UNTRUSTED;
  const member = input.trustedMember(certificate.fingerprint);
  if (member === undefined) return UNTRUSTED;
  return {
    trusted: true,
    peer: { name: member.name, address: member.address, fingerprint: certificate.fingerprint },
  };
}

/** Written as a positive test because every comparison with an invalid date is false. */
export function isValidAt({ notBefore, notAfter }: PresentedCertificate, now: Date): boolean {
  return now >= notBefore && now <= notAfter;
}

/** Whether `host` is one of `ownAddresses`. The spelling and zone of an IPv6 address are ignored. */
export function isOwnHost(host: string | undefined, ownAddresses: readonly string[]): boolean {
  if (host === undefined || host === '') return false;
  const wanted = Address.tryParse(host)?.toHostHeader();
  return (
    wanted !== undefined &&
    ownAddresses.some((address) => Address.tryParse(address)?.toHostHeader() === wanted)
  );
}
