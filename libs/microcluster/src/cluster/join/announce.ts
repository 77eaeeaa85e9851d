/** Lets a joining member confirm that the cluster trusts it (protocol.md, "Bootstrap and join"). */
import { isClientError } from '../../errors/client-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { PeerAnswer, Peers } from '../peers/peers.js';

/**
 * The timeout for each peer, in milliseconds. An unresponsive peer must not delay a join. It is updated by a heartbeat
 * later.
 */
export const ANNOUNCE_TIMEOUT_MS = 10_000;

/**
 * Asks all peers to trust this member. One success is enough, because heartbeats update the others.
 *
 * Nest members already trust a joiner after its admission. If the leader is a Go member, only the leader does, so it is
 * asked to notify the others. Only one peer is asked to do that, or concurrent joins would overload a large cluster.
 *
 * @returns the reachable peers
 * @throws MicroclusterError if no peer trusts this member
 */
export async function announce(
  peers: Pick<Peers, 'callEach' | 'others' | 'notify'>,
  self: TrustedMember,
): Promise<TrustedMember[]> {
  const replies = await peers.callEach(peers.others(), (client) =>
    client.truststoreAdd(self, { notification: true, timeoutMs: ANNOUNCE_TIMEOUT_MS }),
  );
  const trusting = replies.find((reply) => 'answer' in reply);
  if (trusting === undefined) {
    const last = replies.at(-1);
    const text =
      last !== undefined && 'error' in last && last.error instanceof Error
        ? last.error.message
        : '';
    throw new MicroclusterError('FAILED', {
      reason: `Failed to confirm new member "${self.name}" on any existing system (${replies.length}): ${text}`,
    });
  }
  if (replies.some(isRejected)) {
    await peers.notify(
      'truststore-add',
      (client) => client.truststoreAdd(self, { timeoutMs: ANNOUNCE_TIMEOUT_MS }),
      [trusting.member],
    );
  }
  return replies
    .filter((reply) => 'answer' in reply || isRejected(reply))
    .map(({ member }) => member);
}

/** A peer that rejects this member is online and will trust it soon. A peer that does not respond is offline. */
function isRejected(reply: PeerAnswer<unknown>): boolean {
  return 'error' in reply && isClientError(reply.error, 'REPLIED');
}
