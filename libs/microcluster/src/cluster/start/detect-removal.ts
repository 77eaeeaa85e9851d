/** Infers from the peers' responses whether the cluster may have removed this member (protocol.md, "Restart"). */

/** How a member of the trust store responded to this member's certificate. */
export type PeerVerdict =
  /** It trusts this member. */
  | 'accepts'
  /** It is the expected member, and does not trust this one. */
  | 'rejects'
  /** It did not respond, or its response is inconclusive. */
  | 'unclear';

/**
 * Whether no peer accepts this member, and as many reject it as a removal needs: a majority of all known members
 * including this one, or all other members if those are fewer. Pure.
 *
 * @param verdicts one for each other known member
 */
export function isRejectedBy(verdicts: readonly PeerVerdict[]): boolean {
  if (verdicts.length === 0 || verdicts.includes('accepts')) return false;
  const majority = Math.floor((verdicts.length + 1) / 2) + 1;
  const rejections = verdicts.filter((verdict) => verdict === 'rejects').length;
  return rejections >= Math.min(majority, verdicts.length);
}
