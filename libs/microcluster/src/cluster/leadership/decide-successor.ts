/** Chooses the member to which an operator transfers leadership. Pure. */
import type { NodeRole } from '@microcluster/dqlite';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { noLeader } from '../../errors/no-leader.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';

/** A member that has a node in the Raft configuration. */
export interface Candidate {
  readonly id: bigint;
  readonly name: string;
  readonly address: string;
  readonly role: NodeRole;
  readonly isLeader: boolean;
  /** Whether it responds, and is not about to stop. */
  readonly isAvailable: boolean;
  readonly isWitness?: boolean;
}

/**
 * Returns the member `name`, or the best voter that can take over.
 *
 * @param ranking the voters, best first
 * @throws MicroclusterError with the reason if that member cannot take over, or if no member can
 */
export function decideSuccessor(
  members: readonly Candidate[],
  name: string | undefined,
  ranking: readonly Pick<Candidate, 'id'>[] = [],
): Candidate {
  if (!members.some(({ isLeader }) => isLeader)) throw noLeader();
  const named = members.find((member) => member.name === name);
  if (name !== undefined && named === undefined) {
    const names = members.map((member) => member.name).join(', ');
    throw new MicroclusterError('MEMBER_UNKNOWN', { name: quoted(name), names });
  }
  const eligible = members.filter((member) => objectionTo(member) === undefined);
  const [best] = ranking.flatMap(({ id }) => eligible.filter((member) => member.id === id));
  const successor = named ?? best ?? eligible[0];
  if (successor !== undefined && eligible.includes(successor)) return successor;

  const objection = named === undefined ? undefined : objectionTo(named);
  const advice =
    eligible.length === 0
      ? whyNoSuccessor(members)
      : `choose ${eligible.map((member) => member.name).join(' or ')}`;
  const reason = objection === undefined ? advice : `${objection}; ${advice}`;
  throw new MicroclusterError('NO_SUCCESSOR', { reason });
}

function objectionTo({
  name,
  role,
  isLeader,
  isAvailable,
  isWitness,
}: Candidate): string | undefined {
  if (isLeader) return `"${name}" is already the leader`;
  if (!isAvailable) return `"${name}" is offline or shutting down`;
  if (isWitness === true) return `"${name}" is a witness, which would transfer leadership back`;
  if (role !== 'voter') return `"${name}" is a ${role}, and only a voter can be the leader`;
  return undefined;
}

function whyNoSuccessor(members: readonly Candidate[]): string {
  if (members.length === 1) return 'the cluster has only one member';
  if (members.length === 2 && members.some(({ role }) => role !== 'voter'))
    return 'a cluster of two members has only one voter, so add a third member first';
  const hasWitness = members.some(({ isWitness }) => isWitness === true);
  return `no other voter is online${hasWitness ? ', except for a witness' : ''}. Check "microctl cluster list"`;
}
