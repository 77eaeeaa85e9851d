/** Follows a certificate to its issuers. */
import type { X509Certificate } from 'node:crypto';
import { isWithinValidity } from './inspect.js';

/** Returns `leaf` followed by its issuers among `all`. Of several, it prefers one that is valid at `now`. */
export function chainOf(
  leaf: X509Certificate,
  all: readonly X509Certificate[],
  now: Date,
): X509Certificate[] {
  const others = all.filter(({ fingerprint256 }) => fingerprint256 !== leaf.fingerprint256);
  const issuers = leaf.checkIssued(leaf) ? [] : others.filter((it) => leaf.checkIssued(it));
  const issuer = issuers.find((it) => isWithinValidity(it.toString(), now)) ?? issuers[0];
  return issuer === undefined ? [leaf] : [leaf, ...chainOf(issuer, others, now)];
}
