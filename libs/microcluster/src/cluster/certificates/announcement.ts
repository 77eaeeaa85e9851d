/** How the members answer the announcement of a certificate, and whether enough of them can follow. */
import { isClientError } from '../../errors/client-error.js';
import { specificError } from '../../errors/specific-error.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { PeerAnswer } from '../peers/peers.js';

/** How long a member may take to answer, milliseconds; one that does not is away. */
export const ANSWER_LIMIT = 5_000;

/** How one member has answered. */
export type Answer = 'ready' | 'away' | 'refused';

/** Members of the original have no such endpoint (404, 501), and follow without an announcement. */
export function answerOf(reply: PeerAnswer<unknown>): Answer {
  if (!('error' in reply)) return 'ready';
  const { error } = reply;
  if (!isClientError(error, 'REPLIED') || error.status === 503) return 'away';
  return error.status === 404 || error.status === 501 ? 'ready' : 'refused';
}

/** The first refusal, if there is one. */
export function refusalIn(
  replies: readonly PeerAnswer<unknown>[],
): { readonly member: TrustedMember; readonly error: unknown } | undefined {
  const refusal = replies.find((reply) => answerOf(reply) === 'refused');
  return refusal !== undefined && 'error' in refusal ? refusal : undefined;
}

/**
 * More than half of the members must be able to follow, so that two parts of a divided cluster cannot both
 * replace a certificate and no longer know each other.
 *
 * @param replies those of all other members
 * @throws MicroclusterError `UNAVAILABLE` when most are away
 */
export function requireMajority(replies: readonly PeerAnswer<unknown>[]): void {
  const all = replies.length + 1;
  const reached = all - replies.filter((reply) => answerOf(reply) === 'away').length;
  if (reached * 2 > all) return;
  const message = `Only ${reached} of ${all} members can be reached, and nothing was changed`;
  throw specificError('MEMBERS_UNREACHABLE', message);
}
