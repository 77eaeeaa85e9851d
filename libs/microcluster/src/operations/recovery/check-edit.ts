/** Decides whether an edited list of members can be what the cluster consists of from now on (protocol.md, "Recovery"). */
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address } from '../../protocol/address.js';
import { parseMemberAddress } from '../../protocol/member-address.js';
import type { DqliteMember, RecoveredMember } from './member-records.js';

/**
 * Only addresses and roles may change; a list without changes is valid.
 *
 * @param current the members as the files tell them
 * @param edited what they are to be, in any order
 * @returns `edited` with canonical addresses, and identifiers in full
 * @throws MicroclusterError `BAD_REQUEST` with the text of the protocol
 */
export function checkEdit(
  current: readonly DqliteMember[],
  edited: readonly DqliteMember[],
): RecoveredMember[] {
  if (edited.length !== current.length) throw invalidEdit('members cannot be added or removed');
  const identified = edited.map((member) => ({ ...member, id: knownId(current, member) }));
  if (new Set(identified.map(({ id }) => id)).size < edited.length) {
    throw invalidEdit('members cannot be added or removed');
  }
  const seen = new Set<string>();
  const members = identified.map((member): RecoveredMember => {
    const isKept = current.some(({ address }) => address === member.address);
    // One that a member has had all along is no reason to refuse the recovery.
    const parse = isKept ? Address.parse : parseMemberAddress;
    const address = parse(member.address).toString();
    if (seen.has(address)) throw invalidEdit(`Duplicate address "${member.address}"`);
    seen.add(address);
    return { ...member, address, role: checkedRole(member.role) };
  });
  if (!members.some(({ role }) => role === 'voter')) {
    throw invalidEdit('At least one voter is required');
  }
  return members;
}

/**
 * The identifier of a member as the files tell it. Tools that keep every number in 53 bits, `jq` among them, round it; the
 * name still says who is meant.
 */
function knownId(current: readonly DqliteMember[], { id, name }: DqliteMember): bigint {
  const ids = current.filter((member) => member.name === name).map((member) => member.id);
  const known = ids.includes(id) ? id : ids.find((one) => Number(one) === Number(id));
  if (known === undefined) throw invalidEdit(`ID or name changed for member ${name}`);
  return known;
}

/** Ignores case. @throws MicroclusterError `BAD_REQUEST` when there is no such role */
export function checkedRole(given: string): RecoveredMember['role'] {
  const role = given.toLowerCase();
  if (role === 'voter' || role === 'stand-by' || role === 'spare') return role;
  throw invalidEdit(`invalid dqlite role "${given}"`);
}

function invalidEdit(reason: string): MicroclusterError {
  return new MicroclusterError('BAD_REQUEST', { reason });
}
