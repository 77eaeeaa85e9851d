/** Validates an edited member list for a recovery (protocol.md, "Recovery"). */
import { badRequest } from '../../errors/microcluster-error.js';
import { Address } from '../../protocol/address.js';
import { parseMemberAddress } from '../../protocol/member-address.js';
import type { DqliteMember, RecoveredMember } from './member-records.js';

/**
 * Only addresses and roles may change. An unchanged list is valid.
 *
 * @param current the members according to the state directory
 * @param edited the new members, in any order
 * @returns `edited` with canonical addresses and exact IDs
 * @throws MicroclusterError `BAD_REQUEST` with the message that the protocol specifies
 */
export function checkEdit(
  current: readonly DqliteMember[],
  edited: readonly DqliteMember[],
): RecoveredMember[] {
  if (edited.length !== current.length) throw badRequest('members cannot be added or removed');
  const identified = edited.map((member) => ({ ...member, id: knownId(current, member) }));
  if (new Set(identified.map(({ id }) => id)).size < edited.length) {
    throw badRequest('members cannot be added or removed');
  }
  const seen = new Set<string>();
  const members = identified.map((member): RecoveredMember => {
    const isKept = current.some(({ address }) => address === member.address);
    // An unchanged address is exempt from the stricter rules for new ones, so that it cannot block the recovery.
    const parse = isKept ? Address.parse : parseMemberAddress;
    const address = parse(member.address).toString();
    if (seen.has(address)) throw badRequest(`Duplicate address "${member.address}"`);
    seen.add(address);
    return { ...member, address, role: checkedRole(member.role) };
  });
  if (!members.some(({ role }) => role === 'voter')) {
    throw badRequest('At least one voter is required');
  }
  return members;
}

/**
 * The old voters can elect a leader without the new ones. Unless they are declared lost, that leader is trusted, and
 * replaces the log of the recovered cluster with its own.
 *
 * @throws MicroclusterError `BAD_REQUEST` if the voters change in any other way than by the loss of members
 */
export function checkVoters(
  current: readonly DqliteMember[],
  edited: readonly DqliteMember[],
  lost: readonly string[],
): void {
  const [before = [], after = []] = [current, edited].map((members) =>
    members.filter(({ role }) => role === 'voter').map(({ name }) => name),
  );
  const demoted = before.filter((name) => !after.includes(name) && !lost.includes(name));
  const promoted = lost.length > 0 ? [] : after.filter((name) => !before.includes(name));
  if (demoted.length + promoted.length === 0) return;
  const [change, names] =
    demoted.length > 0
      ? [`demote ${demoted.join(', ')}`, [...lost, ...demoted].join(',')]
      : [`promote ${promoted.join(', ')}`, 'NAMES'];
  throw badRequest(
    `Cannot ${change}, because the old voters could then overwrite the recovered data. If members are lost, run ` +
      `"microctl cluster edit --lost ${names}", or pass the option "lost" in a program. Change addresses in a second edit, and keep the roles`,
  );
}

/**
 * Returns the member's exact ID. Tools that store numbers as doubles, such as `jq`, round IDs, so a rounded ID is
 * accepted if the name matches.
 */
function knownId(current: readonly DqliteMember[], { id, name }: DqliteMember): bigint {
  const ids = current.filter((member) => member.name === name).map((member) => member.id);
  const known = ids.includes(id) ? id : ids.find((candidate) => Number(candidate) === Number(id));
  if (known === undefined) throw badRequest(`ID or name changed for member ${name}`);
  return known;
}

/** Ignores case. @throws MicroclusterError `BAD_REQUEST` for an unknown role */
export function checkedRole(given: string): RecoveredMember['role'] {
  const role = given.toLowerCase();
  if (role === 'voter' || role === 'stand-by' || role === 'spare') return role;
  throw badRequest(`invalid dqlite role "${given}"`);
}
