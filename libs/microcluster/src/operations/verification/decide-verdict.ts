/** Compares the members' checks, and decides whether a member must repair itself. Pure. */
import type { NodeRole } from '@microcluster/dqlite';
import type { VerificationReply } from '../../protocol/schemas.js';
import type { CopyCheck } from '../../protocol/verification.js';

export interface CheckedMember extends CopyCheck {
  readonly name: string;
  readonly role: NodeRole;
}

type Verdict = VerificationReply['members'][number];

/** @param members all members, because a voter without a hash still counts toward the size of a majority */
export function decideVerdict(member: CheckedMember, members: readonly CheckedMember[]): Verdict {
  const { name, damage, role } = member;
  const compared = { name, ...compare(member, members) };
  if (damage === undefined || ['repairing', 'failed'].includes(compared.status)) return compared;
  // A spare cannot rewrite its files, and no quorum depends on them.
  const unreplaced = role === 'spare' ? 'repairing' : 'failed';
  return { name, status: damage.is_replaced ? 'repaired' : unreplaced, detail: damage.description };
}

function compare(
  { hash, failure }: CheckedMember,
  members: readonly CheckedMember[],
): Omit<Verdict, 'name'> {
  if (hash === undefined) {
    return failure === undefined
      ? { status: 'ok', detail: 'it is a spare, and has no current copy' }
      : { status: 'unchecked', detail: failure };
  }
  const comparable = members.filter((it) => it.hash?.index === hash.index);
  const hasMajority = (value: string | undefined): boolean =>
    countVoters(comparable.filter((it) => it.hash?.value === value)) > countVoters(members) / 2;
  const data = `its data at entry ${hash.index}`;
  if (hasMajority(hash.value))
    return { status: 'ok', detail: `${data} has the hash ${hash.value}` };
  const differing = comparable.filter((it) => it.hash?.value !== hash.value);
  if (differing.length === 0) {
    return { status: 'unchecked', detail: 'too few voters have a hash to compare its data with' };
  }
  if (differing.some((it) => hasMajority(it.hash?.value))) {
    return { status: 'repairing', detail: `${data} differs from that of a majority of the voters` };
  }
  const names = differing.map(({ name }) => name).join(', ');
  return {
    status: 'failed',
    detail: `${data} differs from that of ${names}, and no copy has a majority`,
  };
}

function countVoters(members: readonly CheckedMember[]): number {
  return members.filter(({ role }) => role === 'voter').length;
}
