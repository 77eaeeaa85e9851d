/** Removes a member from the cluster, one safe step at a time (dqlite-protocol.md, "Membership"). */
import { DqliteError, isDqliteError } from '../errors/index.js';
import { sleep } from '../timers.js';
import { callLeader, retryTransient, type LeaderSession } from './leader-session.js';
import { takeStep, targetsFor, type MemberContext } from './member-context.js';
import { decideRemoval, type Departure } from './roles/index.js';
import { transferLeadership } from './transfer.js';

/** How many times a rejected removal is attempted, because a member that missed a probe may only have been busy. */
const MAX_ATTEMPTS = 3;
const PAUSE_MS = 500;

/**
 * Removes member `id`, or does nothing if it is not a member. It rereads the cluster's state before each step, so any
 * member can retry it after a failure.
 *
 * @throws DqliteError `REMOVAL_REFUSED` if the cluster could not work without the member
 */
export async function removeMember(
  context: MemberContext,
  id: bigint,
  signal: AbortSignal,
): Promise<void> {
  let attempts = 0;
  for (let isDone = false; !isDone;) {
    try {
      isDone = await retryTransient(signal, () =>
        callLeader(context, signal, (session) => removalStep(context, session, id, signal)),
      );
    } catch (error) {
      attempts += 1;
      if (!isDqliteError(error, 'REMOVAL_REFUSED') || attempts === MAX_ATTEMPTS) throw error;
      await sleep(PAUSE_MS, { signal }).catch(() => {
        throw error;
      });
    }
  }
}

/** Takes the next step, and returns whether the removal is complete. */
async function removalStep(
  context: MemberContext,
  session: LeaderSession,
  id: bigint,
  signal: AbortSignal,
): Promise<boolean> {
  const { members, leader } = await session.states();
  const { voters } = await targetsFor(context, members, signal);
  const step = decideRemoval(members, id, leader.id, voters);
  const reason = `member ${id} is removed`;
  switch (step.kind) {
    case 'done':
      return true;
    case 'refuse':
      throw new DqliteError('REMOVAL_REFUSED', { id, reason: step.reason });
    case 'promote':
      try {
        await takeStep(context, session, { role: 'voter', candidates: step.candidates, reason });
      } catch (error) {
        if (step.otherwise === undefined || signal.aborted) throw error;
        await depart(context, session, step.otherwise, reason);
      }
      return false;
    case 'demote':
    case 'remove':
      await depart(context, session, step, reason);
      return false;
    case 'transfer':
      if (await transferLeadership(context, session, signal)) return false;
      throw new DqliteError('REMOVAL_REFUSED', {
        id,
        reason: 'no other member could take over leadership',
      });
  }
}

async function depart(
  context: MemberContext,
  session: LeaderSession,
  { kind, member }: Departure,
  reason: string,
): Promise<void> {
  if (kind === 'remove') await session.remove(member.id);
  else await takeStep(context, session, { role: 'spare', candidates: [member], reason });
}
