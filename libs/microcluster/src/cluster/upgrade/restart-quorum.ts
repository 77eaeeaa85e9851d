/** Decides whether the cluster keeps its quorum while a member restarts, for `SCHEMA_UPDATE` or after a restore. */
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import type { MemberRow } from '../../database/tables/members-table.js';
import type { UpdateLock } from '../../database/tables/update-lock-table.js';
import { sameAddress } from '../../protocol/address.js';

export type Nodes = readonly { readonly address: string }[];

export function hasNode(nodes: Nodes, member: MemberRow): boolean {
  return nodes.some(({ address }) => sameAddress(address, member.address));
}

/** Whether `member` holds the turn and has not been upgraded yet, so that its program may stop it at any time. */
export function mayStillRestart(
  member: MemberRow,
  turn: UpdateLock | undefined,
  rows: readonly MemberRow[],
): boolean {
  const isNewer = (row: MemberRow): boolean =>
    row.schemaInternal > member.schemaInternal || row.schemaExternal > member.schemaExternal;
  return member.name === turn?.member && rows.some(isNewer);
}

/**
 * The members to wait for. There are none if the other voters keep the quorum, or if all other members are healthy.
 *
 * @param others all members but the one that restarts
 */
export async function neededForQuorum(
  others: readonly MemberRow[],
  voters: Nodes,
  isHealthy: (member: MemberRow) => boolean | Promise<boolean>,
): Promise<MemberRow[]> {
  const unhealthy = async (candidates: readonly MemberRow[]): Promise<MemberRow[]> => {
    const results = await mapWithLimit(candidates, async (member) => isHealthy(member));
    return candidates.filter((_member, at) => !results[at]);
  };
  const otherVoters = others.filter((member) => hasNode(voters, member));
  const down = await unhealthy(otherVoters);
  if (otherVoters.length - down.length > voters.length / 2) return [];
  // With fewer than three voters, the member hands its role over to another one, or is the only member.
  return down.length > 0 ? down : unhealthy(others);
}
