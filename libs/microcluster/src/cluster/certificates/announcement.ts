/** Classifies the members' responses to a certificate announcement, and checks that a majority is ready. */
import { isGoPeer } from '../../client/peer-kind.js';
import { isClientError } from '../../errors/client-error.js';
import { specificError } from '../../errors/specific-error.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { PeerAnswer } from '../peers/peers.js';

/** A member that does not respond within this many milliseconds counts as offline. */
export const ANNOUNCEMENT_TIMEOUT_MS = 5_000;

export type Readiness = 'ready' | 'offline' | 'rejected';

/** Go members have no announcement endpoint. They count as ready, and rotate without an announcement. */
export function readinessOf(reply: PeerAnswer<unknown>): Readiness {
  if (!('error' in reply)) return 'ready';
  const { error } = reply;
  if (!isClientError(error, 'REPLIED') || error.status === 503) return 'offline';
  return isGoPeer(error) ? 'ready' : 'rejected';
}

/** Returns the first rejection, if any. */
export function firstRejection(
  replies: readonly PeerAnswer<unknown>[],
): { readonly member: TrustedMember; readonly error: unknown } | undefined {
  const rejection = replies.find((reply) => readinessOf(reply) === 'rejected');
  return rejection !== undefined && 'error' in rejection ? rejection : undefined;
}

/**
 * Requires that more than half of the members are reachable. Otherwise both sides of a partition could rotate a
 * certificate and never trust each other again.
 *
 * @param replies the results of all other members
 * @throws MicroclusterError `UNAVAILABLE` if no majority is online
 */
export function requireMajority(replies: readonly PeerAnswer<unknown>[]): void {
  const all = replies.length + 1;
  const reached = all - replies.filter((reply) => readinessOf(reply) === 'offline').length;
  if (reached * 2 > all) return;
  const message = `Only ${reached} of ${all} members can be reached, and nothing was changed`;
  throw specificError('MEMBERS_UNREACHABLE', message);
}
