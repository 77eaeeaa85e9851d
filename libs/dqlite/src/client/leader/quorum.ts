/** Decides which voters to ask for their terms, and which calls their responses confirm. No I/O and no clock. */
import type { NodeInfo } from '../../values.js';
import type { Position } from '../../wire/index.js';

/** After this many milliseconds without a voter's response, the next voter is asked too. */
export const SLOW_MS = 25;
/** After this many, the voter is unavailable. An unavailable voter is asked again at the same interval. */
const UNAVAILABLE_MS = 1000;

/** Numbers a member's calls in the order in which they begin. A request covers the calls that began before it was sent. */
export type Ticket = number;

export interface Voter extends NodeInfo {
  /** The latest ticket after which the voter was in the leader's term. */
  confirmed: Ticket;
  /** What its last response showed. `unknown` also stands for a failed request, an earlier term and another node. */
  term: 'same' | 'later' | 'unknown';
  askedAt: number;
  isPending: boolean;
}

/** The voters in one configuration of one leader. The leader's own response to a call is its vote. */
export class Quorum {
  /** The latest ticket that needs a confirmation. */
  wanted: Ticket = 0;
  /** The latest ticket that a majority has confirmed. */
  confirmed: Ticket;
  readonly leader: string;
  readonly term: number;
  /** Without the leader, in the order in which they are asked. */
  readonly voters: readonly Voter[];
  readonly #needed: number;

  /** @param members the leader's latest configuration */
  constructor(leader: string, term: number, members: readonly NodeInfo[]) {
    const voters = members.filter(({ role }) => role === 'voter');
    this.leader = leader;
    this.term = term;
    this.voters = voters
      .filter(({ address }) => address !== leader)
      .map((node) => ({ ...node, confirmed: 0, term: 'same', askedAt: 0, isPending: false }));
    this.#needed = Math.floor(voters.length / 2) + 1 - (voters.length - this.voters.length);
    this.confirmed = this.#needed === 0 ? Infinity : 0;
  }

  /** Returns the voters that must be asked now, and marks them as pending. */
  takeDue(now: number): Voter[] {
    const due: Voter[] = [];
    let missing = this.#needed - this.voters.filter((it) => it.confirmed >= this.wanted).length;
    for (const voter of this.voters) {
      if (missing <= 0) break;
      if (voter.confirmed >= this.wanted) continue;
      if (isAvailable(voter, now, SLOW_MS)) missing--;
      if (voter.isPending || (voter.term !== 'same' && now - voter.askedAt < UNAVAILABLE_MS))
        continue;
      voter.isPending = true;
      voter.askedAt = now;
      due.push(voter);
    }
    return due;
  }

  /** @param position the response to a request that covers `ticket`; undefined if there is none */
  record(voter: Voter, ticket: Ticket, position: Position | undefined): void {
    // Compare the ID, because a repaired member has a new node at the same address.
    const term = position?.nodeId === voter.id ? position.term : 0;
    voter.isPending = false;
    if (term !== this.term) {
      voter.term = term > this.term ? 'later' : 'unknown';
      return;
    }
    voter.term = 'same';
    voter.confirmed = ticket;
    const tickets = this.voters.map(({ confirmed }) => confirmed).sort((a, b) => b - a);
    this.confirmed = tickets[this.#needed - 1] ?? this.confirmed;
  }

  /** Whether a majority can still respond. Otherwise the leader is `deposed`, or too many voters are `unavailable`. */
  outlook(now: number): 'available' | 'unavailable' | 'deposed' {
    const available = this.voters.filter((voter) => isAvailable(voter, now, UNAVAILABLE_MS));
    if (available.length >= this.#needed) return 'available';
    return this.voters.some(({ term }) => term === 'later') ? 'deposed' : 'unavailable';
  }
}

function isAvailable({ term, isPending, askedAt }: Voter, now: number, limitMs: number): boolean {
  return term === 'same' && !(isPending && now - askedAt >= limitMs);
}
