/**
 * Ends the stalemate after a promotion that the new voter never heard of, since it ended in that moment.
 *
 * Where it was to be the second voter, nobody can lead any more: the first one needs its vote, and it refuses, for it takes
 * itself for no voter. Nothing can have been committed without the first one, and nobody else can have been elected: its
 * log is whole, and the vote of the other can do no harm. So this process gives it to its own engine in the other's name,
 * as soon as the other has said that it knows nothing of it.
 */
import { readVote } from '../../native/raft-vote.js';
import { timeLimit } from '../../time-limit.js';
import { sleep as pause } from '../../timers.js';
import type { EngineMember } from '../engine-requests.js';
import { tellAs, viewOf, type EngineView, type OwnNode } from './local-node.js';
import { grantedVote } from './raft-messages.js';

/** Pause between two looks. */
const LOOK_MS = 2_000;
/** Longest wait for an answer of an engine. */
const ANSWER_MS = 1_000;
/** How long to take part in elections after the other was asked, and the pause between two looks at them. */
const ELECTION_MS = 1_000;
const ELECTION_LOOK_MS = 50;

/** Looks after such promotions for one node, until it is closed. */
export class UnheardPromotion {
  readonly #node: OwnNode;
  readonly #closing = new AbortController();

  constructor(node: OwnNode) {
    this.#node = node;
  }

  /** Looks again and again, for a leader costs nothing but a question to the own engine. */
  async watch(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      // An engine that does not answer now may do so at the next look.
      await pause(LOOK_MS, undefined, { signal, ref: false })
        .then(() => this.#look())
        .catch(() => undefined);
    }
  }

  close(): void {
    this.#closing.abort();
  }

  async #look(): Promise<void> {
    const { address, dial } = this.#node;
    const pair = pairOf(await this.#askEngine(), address);
    if (pair === undefined) return;
    const limit = this.#limit();
    const { stream } = await dial(pair.other.address, limit);
    if (knowsNoOtherVoter(await viewOf(stream, limit), address)) await this.#elect(pair);
  }

  /** A node that has voted for itself stands for election, or has led; new versions talk about an election before it. */
  async #elect({ self, other }: Pair): Promise<void> {
    const limit = AbortSignal.any([this.#closing.signal, timeLimit(ELECTION_MS)]);
    while (!limit.aborted) {
      const vote = await readVote(this.#node.directory);
      if (vote.candidate === self.id) {
        // It has given its vote to nobody else in this term, so that there is no second leader.
        tellAs(other, this.#node, grantedVote(vote.term, false));
        await pause(ELECTION_LOOK_MS, undefined, { signal: limit });
        if ((await this.#askEngine()).leader.id !== 0n) return;
      }
      const { term } = await readVote(this.#node.directory);
      if (term === vote.term) tellAs(other, this.#node, grantedVote(term + 1n, true));
      await pause(ELECTION_LOOK_MS, undefined, { signal: limit });
    }
  }

  async #askEngine(): Promise<EngineView> {
    const signal = this.#limit();
    return viewOf(await this.#node.openEngine(signal), signal);
  }

  #limit(): AbortSignal {
    return AbortSignal.any([this.#closing.signal, timeLimit(ANSWER_MS)]);
  }
}

interface Pair {
  readonly self: EngineMember;
  readonly other: EngineMember;
}

/** The only two voters, where nobody leads and the node at `address` is one of them. */
export function pairOf({ leader, members }: EngineView, address: string): Pair | undefined {
  const voters = members.filter(({ isVoter }) => isVoter);
  const self = voters.find((voter) => voter.address === address);
  const other = voters.find((voter) => voter.address !== address);
  if (leader.id !== 0n || voters.length !== 2 || !self || !other) return undefined;
  return { self, other };
}

/** Whether a node knows no voter but the one at `address`, nor another leader. It may still take that one for its leader. */
export function knowsNoOtherVoter({ leader, members }: EngineView, address: string): boolean {
  const others = members.filter((member) => member.address !== address);
  return (leader.id === 0n || leader.address === address) && !others.some(({ isVoter }) => isVoter);
}
