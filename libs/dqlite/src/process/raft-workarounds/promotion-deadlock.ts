/**
 * Resolves the deadlock that occurs when a member crashes just as it is promoted to be the second voter.
 *
 * The first voter now needs the second one's vote to be elected. The second never received the promotion, considers
 * itself a non-voter, and denies the vote. No leader can be elected. The pinned engine grants that vote, but the second
 * member may run another build. The resolver therefore acts only after a real vote would have arrived.
 *
 * Nothing can have been committed without the first voter, and no other node can have been elected. Its log is
 * therefore complete, and the missing vote is safe. Once the second node confirms that it does not know of its
 * promotion, this process sends that vote to the local node in the second node's name.
 */
import { anySignal } from '../../any-signal.js';
import { readVote } from '../../native/raft-vote.js';
import { timeLimit } from '../../time-limit.js';
import { alignedMs, sleep } from '../../timers.js';
import type { RaftMember } from '../node-requests.js';
import { injectMessage, readView, type NodeView, type LocalNode } from './local-node.js';
import { ELECTION_TIMEOUT } from './peer-failure-detector.js';
import { grantedVote } from './raft-messages.js';

/** The interval between two checks. */
const POLL_MS = 2_000;
/**
 * In election timeouts. A patched non-voter forgets its leader within two, and a candidate asks again within two more.
 */
const REAL_VOTE_TIMEOUTS = 5;
/** The timeout of a request to a node. */
const RESPONSE_MS = 1_000;
/**
 * How long to take part in elections after the other node's confirmation, and the polling interval during that time.
 */
const ELECTION_MS = 1_000;
const ELECTION_POLL_MS = 50;

/** Detects and resolves the deadlock for one node until it is closed. */
export class PromotionDeadlockResolver {
  readonly #node: LocalNode;
  readonly #closing = new AbortController();
  readonly #realVoteMs: number;
  /** How long the second node has been confirming the deadlock. Counted in checks, so that a pause adds nothing. */
  #deadlockedMs = 0;

  constructor(node: LocalNode, latencyMs: number) {
    this.#node = node;
    this.#realVoteMs = REAL_VOTE_TIMEOUTS * ELECTION_TIMEOUT * latencyMs;
  }

  /** Checks periodically. While there is a leader, a check costs only a request to the local node. */
  async watch(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      // If the node does not respond, the next check retries.
      await sleep(alignedMs(POLL_MS), { signal, ref: false })
        .then(() => this.#check())
        .catch(() => undefined);
    }
  }

  close(): void {
    this.#closing.abort();
  }

  async #check(): Promise<void> {
    const { address, dial } = this.#node;
    const deadlockedMs = this.#deadlockedMs;
    this.#deadlockedMs = 0;
    const pair = pairOf(await this.#readNodeView(), address);
    if (pair === undefined) return;
    const timeout = this.#timeout();
    const { stream } = await dial(pair.other.address, timeout);
    if (!knowsNoOtherVoter(await readView(stream, timeout), address)) return;
    this.#deadlockedMs = deadlockedMs + POLL_MS;
    if (deadlockedMs >= this.#realVoteMs) await this.#elect(pair);
  }

  /**
   * A node that has voted for itself is a candidate or a former leader. Newer versions of libdqlite need a pre-vote
   * first.
   */
  async #elect({ self, other }: Pair): Promise<void> {
    const timeout = anySignal(this.#closing.signal, timeLimit(ELECTION_MS));
    while (!timeout.aborted) {
      const vote = await readVote(this.#node.directory);
      if (vote.candidate === self.id) {
        // The node has voted for no other candidate in this term, so there can be no second leader.
        injectMessage(other, this.#node, grantedVote(vote.term, false));
        await sleep(ELECTION_POLL_MS, { signal: timeout });
        if ((await this.#readNodeView()).leader.id !== 0n) return;
      }
      const { term } = await readVote(this.#node.directory);
      if (term === vote.term) injectMessage(other, this.#node, grantedVote(term + 1n, true));
      await sleep(ELECTION_POLL_MS, { signal: timeout });
    }
  }

  async #readNodeView(): Promise<NodeView> {
    const signal = this.#timeout();
    return readView(await this.#node.connectToNode(signal), signal);
  }

  #timeout(): AbortSignal {
    return anySignal(this.#closing.signal, timeLimit(RESPONSE_MS));
  }
}

interface Pair {
  readonly self: RaftMember;
  readonly other: RaftMember;
}

/** Returns both voters if there are exactly two, there is no leader, and the node at `address` is one of them. */
export function pairOf({ leader, members }: NodeView, address: string): Pair | undefined {
  const voters = members.filter(({ isVoter }) => isVoter);
  const self = voters.find((voter) => voter.address === address);
  const other = voters.find((voter) => voter.address !== address);
  if (leader.id !== 0n || voters.length !== 2 || !self || !other) return undefined;
  return { self, other };
}

/**
 * Whether a node knows no voter and no leader other than the node at `address`, which it may still consider the leader.
 */
export function knowsNoOtherVoter({ leader, members }: NodeView, address: string): boolean {
  const others = members.filter((member) => member.address !== address);
  return (leader.id === 0n || leader.address === address) && !others.some(({ isVoter }) => isVoter);
}
