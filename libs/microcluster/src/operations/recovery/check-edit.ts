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
