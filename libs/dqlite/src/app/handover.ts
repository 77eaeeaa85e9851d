/** Transfers this node's role and leadership to other members before it stops. */
import { anySignal } from '../any-signal.js';
import { isDqliteError } from '../errors/index.js';
import { timeLimit } from '../time-limit.js';
import { sleep } from '../timers.js';
import { callLeader, type LeaderSession } from './leader-session.js';
import { takeStep, type MemberContext } from './member-context.js';
import { retryTransient } from './retry-transient.js';
import { untilQuorumLost } from './quorum-watch.js';
import { decideSuccession, LEAVING_WEIGHT, mayRetire, type MemberState } from './roles/index.js';
import { stepDown } from './transfer.js';

/** Timeout for setting the local node's weight. */
const WEIGHT_TIMEOUT_MS = 1_000;
/** The interval between probes of the node that is being promoted. */
const PROBE_INTERVAL_MS = 250;
/** The leader tries the candidates in order, so it rarely gets beyond the first few of a large cluster's spares. */
const WATCHED_CANDIDATES = 4;

/**
 * Promotes a successor, transfers leadership, and demotes this node, as far as other members can take over. A node that
 * has no replacement keeps its role.
 *
 * The node first marks itself as leaving, so that members that hand over at the same time do not choose it. If the
 * cluster loses its quorum, the handover fails early instead of waiting for its timeout.
 *
 * @param signal - aborts the handover. Every intermediate step leaves the cluster in a working state.
 * @throws DqliteError `NO_LEADER` if no leader can be elected anymore
 */
export async function handOver(context: MemberContext, signal: AbortSignal): Promise<void> {
  await tryDeclareWeight(context, LEAVING_WEIGHT, signal);
  const watching = new AbortController();
  const quorumLost = new AbortController();
  const watched = untilQuorumLost(context, anySignal(signal, watching.signal)).then(
    (reason) => quorumLost.abort(reason),
    // The handover finished first.
    () => undefined,
  );
  try {
    await transferRoles(context, anySignal(signal, quorumLost.signal));
  } catch (error) {
    await tryDeclareWeight(context, context.options.weight);
    quorumLost.signal.throwIfAborted();
    throw error;
  } finally {
    watching.abort();
    await watched;
  }
}

async function transferRoles(context: MemberContext, signal: AbortSignal): Promise<void> {
  const isReplaced = await retryTransient(signal, () =>
    callLeader(context, signal, (session) => promoteSuccessor(context, session, signal)),
  );
  // If no other member can take over, this node remains the leader until it stops.
  await stepDown(context, signal);
  if (!isReplaced) return;
  await retryTransient(signal, () =>
    callLeader(context, signal, (session) => retire(context, session)),
  );
}

async function promoteSuccessor(
  context: MemberContext,
  session: LeaderSession,
  signal: AbortSignal,
): Promise<boolean> {
  // A spare has no successor, and need not probe the other members.
  const self = (await session.view())?.members.find(({ id }) => id === context.id);
  if (self?.role === 'spare') return false;
  const promotion = new AbortController();
  try {
    for (;;) {
      const { members, leader } = await session.states();
      const step = decideSuccession(members, context.id, leader.id);
      if (step === undefined) return false;
      const watch = anySignal(signal, promotion.signal);
      const isDone = await Promise.race([
        takeStep(context, session, step).then(() => true),
        untilCandidateStops(context, step.candidates, watch).then(() => false),
      ]);
      if (!isDone) return false;
      await refreshMembers(context, session);
      if (step.role !== 'spare') return true;
    }
  } catch (error) {
    // No candidate could be promoted. The node keeps its role, but can still transfer leadership.
    if (isDqliteError(error, 'MEMBERSHIP')) return false;
    throw error;
  } finally {
    promotion.abort();
  }
}

/**
 * Resolves when a candidate goes offline. The leader would otherwise wait 30 s for the promotion of a node that has
 * stopped.
 */
async function untilCandidateStops(
  { prober }: MemberContext,
  candidates: readonly MemberState[],
  signal: AbortSignal,
): Promise<void> {
  for (let areOnline = true; areOnline;) {
    await sleep(PROBE_INTERVAL_MS, { signal });
    areOnline = (await prober.probe(candidates.slice(0, WATCHED_CANDIDATES), signal)).every(
      ({ online }) => online,
    );
  }
}

/** Refreshes the cached voters, which the quorum check uses while this node looks for the next leader. Best effort. */
async function refreshMembers({ store }: MemberContext, session: LeaderSession): Promise<void> {
  try {
    const view = await session.view();
    if (view !== undefined) await store.update(view.members);
  } catch {
    // The promotion has succeeded, so this failure must not cause a retry.
  }
}

/**
 * Best effort, because the weight is only a hint for other members, and an unresponsive node has nothing to hand over.
 */
async function tryDeclareWeight(
  context: MemberContext,
  weight: bigint,
  signal?: AbortSignal,
): Promise<void> {
  await context.weight
    .set(weight, anySignal(timeLimit(WEIGHT_TIMEOUT_MS), signal))
    .catch(() => undefined);
}

async function retire(context: MemberContext, session: LeaderSession): Promise<void> {
  const { members, leader } = await session.states(({ role }) => role !== 'spare');
  const self = members.find(({ id }) => id === context.id);
  if (self === undefined || !mayRetire(members, self.id, leader.id)) return;
  await takeStep(context, session, { role: 'spare', candidates: [self], reason: 'it stops' });
}
