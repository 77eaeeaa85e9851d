/** Gives this node's role and leadership to others before it stops. */
import { isDqliteError } from '../errors/index.js';
import { sleep as pause } from '../timers.js';
import { declareWeight } from './local-node.js';
import type { LeaderSession } from './leader-session.js';
import { askLeader, takeStep, type MemberContext } from './member-context.js';
import { persist } from './persist.js';
import { untilQuorumLost } from './quorum-watch.js';
import { decideSuccession, LEAVING_WEIGHT, mayRetire, type MemberState } from './roles/index.js';
import { giveUpLeadership } from './transfer.js';

/** Bound of telling this node's own engine its weight, milliseconds. */
const WEIGHT_LIMIT_MS = 1_000;
/** Pause before each look at who is being promoted, milliseconds. */
const LOOK_PAUSE_MS = 250;

/**
 * Promotes a successor, transfers leadership, and retires, as far as there is somebody to take over.
 * A node that nobody can replace keeps its role. Others that hand over at the same time choose somebody else, since
 * this node says that it leaves; without a majority of the voters the hand-over ends, for it would wait in vain.
 *
 * @param signal - its abort ends the hand-over wherever it is, which is always a working state
 * @throws DqliteError `NO_LEADER` when none can be elected any more
 */
export async function handOver(context: MemberContext, signal: AbortSignal): Promise<void> {
  await sayWeight(context, LEAVING_WEIGHT, signal);
  const watching = new AbortController();
  const hopeless = new AbortController();
  const watched = untilQuorumLost(context, AbortSignal.any([signal, watching.signal])).then(
    (reason) => hopeless.abort(reason),
    // The hand-over came to its end first.
    () => undefined,
  );
  try {
    await passOn(context, AbortSignal.any([signal, hopeless.signal]));
  } catch (error) {
    await sayWeight(context, context.options.weight);
    hopeless.signal.throwIfAborted();
    throw error;
  } finally {
    watching.abort();
    await watched;
  }
}

async function passOn(context: MemberContext, signal: AbortSignal): Promise<void> {
  const isReplaced = await persist(signal, () =>
    askLeader(context, signal, (session) => promoteSuccessor(context, session, signal)),
  );
  // Where nobody takes it, leadership stays until this node stops.
  await giveUpLeadership(context, signal);
  if (!isReplaced) return;
  await persist(signal, () => askLeader(context, signal, (session) => retire(context, session)));
}

async function promoteSuccessor(
  context: MemberContext,
  session: LeaderSession,
  signal: AbortSignal,
): Promise<boolean> {
  const promotion = new AbortController();
  try {
    for (;;) {
      const { members, leader } = await session.states();
      const step = decideSuccession(members, context.id, leader.id);
      if (step === undefined) return false;
      const watch = AbortSignal.any([signal, promotion.signal]);
      const isDone = await Promise.race([
        takeStep(context, session, step).then(() => true),
        untilOneStops(context, step.candidates, watch).then(() => false),
      ]);
      if (!isDone) return false;
      await noteMembers(context, session);
      if (step.role !== 'spare') return true;
    }
  } catch (error) {
    // Nobody could take over: the role stays, leadership can still go.
    if (isDqliteError(error, 'MEMBERSHIP')) return false;
    throw error;
  } finally {
    promotion.abort();
  }
}

/** The leader waits half a minute for a node that it promotes, also for one that has stopped meanwhile. */
async function untilOneStops(
  { prober }: MemberContext,
  candidates: readonly MemberState[],
  signal: AbortSignal,
): Promise<void> {
  for (let areOnline = true; areOnline;) {
    await pause(LOOK_PAUSE_MS, undefined, { signal });
    areOnline = (await prober.probe(candidates, signal)).every(({ online }) => online);
  }
}

/** Who votes decides whether there is a majority while this node looks for the next leader. An old list will do. */
async function noteMembers({ store }: MemberContext, session: LeaderSession): Promise<void> {
  try {
    const view = await session.view();
    if (view !== undefined) await store.update(view.members);
  } catch {
    // The promotion is done, and must not be repeated for the sake of this.
  }
}

/** A courtesy to the others: an engine that cannot be asked has nothing to hand over. */
async function sayWeight(
  { address, options: { host } }: MemberContext,
  weight: bigint,
  signal?: AbortSignal,
): Promise<void> {
  const wait = { signal, deadlineMs: WEIGHT_LIMIT_MS };
  await declareWeight(host, address, weight, wait).catch(() => undefined);
}

async function retire(context: MemberContext, session: LeaderSession): Promise<void> {
  const { members, leader } = await session.states();
  const self = members.find(({ id }) => id === context.id);
  if (self === undefined || !mayRetire(members, self.id, leader.id)) return;
  await takeStep(context, session, { role: 'spare', candidates: [self], reason: 'it stops' });
}
