/** Transfers leadership to another member while no client work is in flight. */
import { anySignal } from '../any-signal.js';
import { storesInTime, type FollowerProgress } from '../client/leader/replication.js';
import { isDqliteError } from '../errors/index.js';
import { timeLimit } from '../time-limit.js';
import { sleep } from '../timers.js';
import type { NodeInfo } from '../values.js';
import { holdClients } from './hold-clients.js';
import { callLeader, retryTransient, type LeaderSession } from './leader-session.js';
import type { MemberContext } from './member-context.js';
import { rankSuccessors } from './roles/leader-rank.js';

/** How long to wait for a promoted node to learn of its promotion, and the interval between polls. */
const PROMOTION_WAIT_MS = 2_000;
const PROMOTION_POLL_MS = 20;

/**
 * If this node is the leader, transfers leadership to another member. Returns true if it is still the leader, because
 * no member could take over.
 */
export function stepDown(context: MemberContext, signal: AbortSignal): Promise<boolean> {
  return retryTransient(signal, () =>
    callLeader(context, signal, async (session) => {
      if (session.address !== context.address) return false;
      return !(await transferLeadership(context, session, signal));
    }),
  );
}

/** The voter `id`, or without an id the best voter that is online. `undefined` if there is no such voter. */
export async function findSuccessor(
  context: MemberContext,
  session: LeaderSession,
  id: bigint | undefined,
  signal: AbortSignal,
): Promise<NodeInfo | undefined> {
  if (id !== undefined) {
    return (await session.view())?.members.find((it) => it.id === id && it.role === 'voter');
  }
  return (await findSuccessors(context, session, signal))[0];
}

/** The voters that could take over from the session's leader, best first. */
export async function findSuccessors(
  context: MemberContext,
  session: LeaderSession,
  signal: AbortSignal,
): Promise<readonly NodeInfo[]> {
  const isCandidate = ({ role, address }: NodeInfo): boolean =>
    role === 'voter' && address !== session.address;
  const voters = (await session.view())?.members.filter(isCandidate) ?? [];
  if (voters.length === 0) return [];
  const [{ leader, members }, progress, preferred] = await Promise.all([
    session.states(isCandidate),
    context.prober.progressKnownTo(session.address, signal),
    context.policy.preference?.find(voters, signal),
  ]);
  const unfit = observedUnfit(context, voters, progress);
  return rankSuccessors(members, leader.id, { unfit, preferred });
}

/** The addresses of the nodes that are unfit, whatever they declare. */
export function observedUnfit(
  { policy }: MemberContext,
  voters: readonly NodeInfo[],
  progress: readonly FollowerProgress[],
): readonly string[] {
  const lagging = progress.filter((it) => !storesInTime(it)).map(({ address }) => address);
  return [...lagging, ...policy.unfitAmong(voters)];
}

/** Tries the other voters in the order of their ranks, and returns whether one of them is now the leader. */
export async function transferLeadership(
  context: MemberContext,
  session: LeaderSession,
  signal: AbortSignal,
): Promise<boolean> {
  const candidates = await findSuccessors(context, session, signal);
  const [first] = candidates;
  if (first === undefined) return false;
  await untilPromotionIsKnown(context, first, signal);
  const resumeClients = await holdClients(context.clients, signal);
  try {
    for (const { id, address } of candidates) {
      try {
        await session.transfer(id);
        context.emit({ type: 'leadership-transferred', address });
        return true;
      } catch (error) {
        if (!isDqliteError(error, 'MEMBERSHIP')) throw error;
      }
    }
    return false;
  } finally {
    await resumeClients();
  }
}

/**
 * Waits until a newly promoted node knows that it is a voter. Until then it ignores a leadership transfer, and the
 * attempt blocks all writes for an election timeout.
 */
export async function untilPromotionIsKnown(
  { prober }: MemberContext,
  successor: NodeInfo,
  signal: AbortSignal,
): Promise<void> {
  const timeout = anySignal(signal, timeLimit(PROMOTION_WAIT_MS));
  while (!timeout.aborted) {
    const members = await prober.membersKnownTo(successor.address, timeout);
    if (members?.some(({ id, role }) => id === successor.id && role === 'voter')) return;
    await sleep(PROMOTION_POLL_MS, { signal: timeout }).catch(() => undefined);
  }
}
