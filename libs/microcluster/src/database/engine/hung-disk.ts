/**
 * Disconnects a node from its peers while its disk hangs. It would otherwise keep responding to them, so it would stay
 * the leader, and no stand-by would get its vote.
 *
 * The process is not killed. It could not exit before its write returns.
 */
import type { DqliteApp, TunnelTrust } from '@microcluster/dqlite';
import type { NodeStorage } from '@microcluster/dqlite/internal';

/** The trust list that the node must use now. The only voter stays connected, because no other member can serve reads. */
export function trustWhileHung(
  trust: TunnelTrust,
  app: Pick<DqliteApp, 'id' | 'knownMembers'>,
  storage: Pick<NodeStorage, 'isHung'>,
): TunnelTrust {
  const others = app.knownMembers.filter(({ id }) => id !== app.id);
  if (!storage.isHung || !others.some(({ role }) => role === 'voter')) return trust;
  const blockedAddresses = [...(trust.blockedAddresses ?? []), ...others.map((it) => it.address)];
  return { ...trust, trustedPeers: [], blockedAddresses };
}
