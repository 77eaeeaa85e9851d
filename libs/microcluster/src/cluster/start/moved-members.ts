/** Finds the members whose addresses a recovery has changed, while the member table still has the old ones. */
import type { NodeInfo } from '@microcluster/dqlite';
import type { MemberRow } from '../../database/tables/members-table.js';
import { canonicalAddress } from '../../protocol/address.js';

type Placed = Pick<MemberRow, 'name' | 'address'>;

/**
 * A recovery writes new addresses to the Raft configuration and the trust stores. The table is updated only when the
 * member that ran the recovery starts, which may be the last to start. The trust store is therefore correct if the Raft
 * configuration agrees with it and not with the table. Pure.
 *
 * @returns the names of the moved members, with their new addresses
 */
export function movedMembers(
  rows: readonly Placed[],
  trusted: readonly Placed[],
  nodes: readonly Pick<NodeInfo, 'address'>[],
): readonly Placed[] {
  const inUse = new Set(nodes.map(({ address }) => canonicalAddress(address)));
  const taken = new Set(rows.map(({ address }) => canonicalAddress(address)));
  return trusted
    .map(({ name, address }) => ({ name, address: canonicalAddress(address) }))
    .filter(({ name, address }) => {
      const row = rows.find((candidate) => candidate.name === name);
      if (row === undefined || inUse.has(canonicalAddress(row.address))) return false;
      return inUse.has(address) && !taken.has(address);
    });
}
