/** Transfers leadership at an operator's request (protocol.md, "Leadership transfer"). */
import { isDqliteError } from '@microcluster/dqlite';
import type { DatabaseRuntime } from '../../database/engine/database-runtime.js';
import { isWitnessAt } from '../../database/engine/shared-layout.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { sameAddress } from '../../protocol/address.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { leaderAfter } from '../removal/next-leader.js';
import { decideSuccessor, type Candidate } from './decide-successor.js';

/**
 * Asks the leader's database process directly. The transfer therefore also works if the leader's daemon is overloaded,
 * or is a Go member.
 *
 * @param name the successor. Default: the machine with the best rank.
 * @returns the new leader
 */
export async function transferLeadership(
  database: DatabaseRuntime,
  trusted: readonly TrustedMember[],
  name: string | undefined,
  signal: AbortSignal,
): Promise<Candidate> {
  if (database.name === 'sqlite') throw new MicroclusterError('ENGINE_HAS_NO_PEERS', {});
  const [members, ranking] = await Promise.all([
    candidatesOf(database, trusted, signal),
    name === undefined ? database.node?.leadership.successors(signal) : undefined,
  ]);
  const successor = decideSuccessor(members, name, ranking);
  const former = members.find(({ isLeader }) => isLeader)?.address ?? '';
  await database.transferLeadership(signal, successor.id).catch((cause: unknown) => {
    if (!isDqliteError(cause, 'MEMBERSHIP')) throw cause;
    throw new MicroclusterError('TRANSFER_FAILED', { name: successor.name }, { cause });
  });
  const leader = await leaderAfter(former, (timeout) => database.leader(timeout), signal);
  // Verify the result, because a transfer is an election, which another voter can win.
  if (sameAddress(leader, successor.address)) return successor;
  throw new MicroclusterError('TRANSFER_FAILED', { name: successor.name });
}

async function candidatesOf(
  database: DatabaseRuntime,
  trusted: readonly TrustedMember[],
  signal: AbortSignal,
): Promise<Candidate[]> {
  // The probes can take seconds, so read the leader after them.
  const unavailable = await database.unavailableMembers(signal);
  const layout = await database.layout(signal);
  const { leader = '', members } = await database.view(signal);
  return members.map(({ id, address, role }) => ({
    id,
    address,
    role,
    name: trusted.find((member) => sameAddress(member.address, address))?.name ?? address,
    isLeader: sameAddress(address, leader),
    isAvailable: !unavailable.some((node) => node.id === id),
    isWitness: isWitnessAt(layout, address),
  }));
}
