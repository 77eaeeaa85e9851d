/**
 * Makes a call linearizable without a commit (docs/internals/linearizable-reads.md). A leader may have been replaced
 * without knowing it. If a majority is still in its term after the call has begun, no election has preceded the call.
 */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import { inRootContext } from '../../root-context.js';
import { timeLimit } from '../../time-limit.js';
import { clearTimeout, performance, setImmediate, setTimeout } from '../../timers.js';
import { untilAbort } from '../../until-abort.js';
import type { Dial, NodeInfo } from '../../values.js';
import type { DqliteConnection } from '../connection/connection.js';
import type { Deadline } from '../deadline.js';
import { PositionPoll } from '../local/position-poll.js';
import type { Candidate } from './poll-schedule.js';
import { Quorum, SLOW_MS, type Ticket, type Voter } from './quorum.js';
import { CONFIRMING, ReadBarrier } from './read-barrier.js';

/** Longer than a round trip to the voters. */
const CLOSE_GRACE_MS = 500;

export interface TermCheckOptions {
  readonly dial: Dial;
  readonly servers: () => readonly Candidate[];
  /** The address of the member's own node, which is the cheapest to ask. */
  readonly address?: string;
}

interface Waiter {
  readonly quorum: Quorum;
  readonly ticket: Ticket;
  readonly deadline: Deadline;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  isCommitting: boolean;
}

/** The clients of one member share it. */
export class TermCheck {
  readonly #ownAddress: string | undefined;
  readonly #poll: PositionPoll;
  readonly #barrier: ReadBarrier;
  readonly #waiters = new Set<Waiter>();
  #lastTicket: Ticket = 0;
  /** The leader's configuration that was fetched last. `key` identifies its content. */
  #current: { quorum: Quorum; index: number; key: string } | undefined;
  #isScheduled = false;
  #timer: NodeJS.Timeout | undefined;
  #onIdle: (() => void) | undefined;
  #closed: DqliteError | undefined;

  constructor({ dial, servers, address }: TermCheckOptions) {
    this.#ownAddress = address;
    this.#poll = new PositionPoll(dial, servers);
    this.#barrier = new ReadBarrier(dial);
  }

  /** Call it when a call begins, before its first statement is sent. */
  begin(): Ticket {
    return ++this.#lastTicket;
  }

  /** Asks the voters now, so that their responses arrive while the call's statement runs. */
  askEarly(ticket: Ticket): void {
    if (this.#current !== undefined) this.#want(this.#current.quorum, ticket);
  }

  /**
   * Confirms the responses that `connection` has received since `ticket` was taken. It needs `reportsCommits`.
   *
   * @param release called once, as soon as the connection is no longer needed
   * @returns undefined if they are confirmed already. The promise rejects with TIMEOUT, ABORTED or a retryable error.
   */
  confirm(
    ticket: Ticket,
    connection: DqliteConnection,
    deadline: Deadline,
    release?: () => void,
  ): Promise<void> | undefined {
    const quorum = this.#knownQuorum(connection);
    if (quorum === undefined) return this.#fetchAndWait(ticket, connection, deadline, release);
    release?.();
    return this.#wait(quorum, ticket, deadline);
  }

  /**
   * Confirms the statements that will be sent on `connection`. They need no further check, because a node closes the
   * databases of its connections when it loses leadership.
   */
  async confirmAhead(
    ticket: Ticket,
    connection: DqliteConnection,
    deadline: Deadline,
  ): Promise<void> {
    // Without a position, the server is an unpatched libdqlite, or it is still applying the entries of earlier terms.
    if (connection.leaderTerm === undefined) return this.#barrier.pass(connection, deadline);
    this.askEarly(ticket);
    // The response has the leader's term and the index of its configuration.
    await connection.leader(deadline.remainder);
    return this.confirm(ticket, connection, deadline);
  }

  /** Fails the commits that wait for the node at `address`, which is silent and has been replaced as leader. */
  abandon(address: string): void {
    this.#barrier.abandon(address);
  }

  /** Lets the waiting calls continue briefly, rejects the rest, and closes the connections. Idempotent. */
  async close(): Promise<void> {
    if (this.#waiters.size > 0) {
      const idle = new Promise<void>((resolve) => (this.#onIdle = resolve));
      await untilAbort(idle, timeLimit(CLOSE_GRACE_MS));
    }
    const reason = (this.#closed ??= new DqliteError('CLOSED', { what: 'The database client' }));
    for (const waiter of this.#waiters) waiter.reject(reason);
    clearTimeout(this.#timer);
    this.#poll.close();
    this.#barrier.close(reason);
  }

  /** The quorum of the configuration that the leader had at its latest response, if that has been fetched. */
  #knownQuorum({ address, position, leaderTerm }: DqliteConnection): Quorum | undefined {
    if (this.#current === undefined || position === undefined) return undefined;
    const { quorum, index } = this.#current;
    const isSameLeader = quorum.leader === address && quorum.term === leaderTerm;
    const isCurrent = position.term === leaderTerm && position.configurationIndex === index;
    return isSameLeader && isCurrent ? quorum : undefined;
  }

  async #fetchAndWait(
    ticket: Ticket,
    connection: DqliteConnection,
    deadline: Deadline,
    release?: () => void,
  ): Promise<void> {
    const { address, leaderTerm } = connection;
    if (connection.closed) {
      release?.();
      return this.#barrier.pass({ address, leaderTerm }, deadline);
    }
    let quorum: Quorum;
    try {
      quorum = this.#adopt(await connection.cluster(deadline.remainder), connection);
    } finally {
      release?.();
    }
    return this.#wait(quorum, ticket, deadline);
  }

  #adopt(members: readonly NodeInfo[], connection: DqliteConnection): Quorum {
    const { address, position, leaderTerm: term } = connection;
    // A node stamps its position after the statement has run, and may be in a later term by then.
    if (term === undefined || position?.term !== term) throw leadershipLost(address);
    const voters = members.filter(({ role }) => role === 'voter');
    const key = [address, term, ...voters.map((it) => `${it.id}@${it.address}`)].join(' ');
    let quorum = this.#current?.key === key ? this.#current.quorum : undefined;
    if (quorum === undefined) {
      quorum = new Quorum(address, term, this.#inOrder(voters));
      this.#poll.keepOnly(quorum.voters.map((voter) => voter.address));
    }
    this.#current = { quorum, key, index: position.configurationIndex };
    return quorum;
  }

  /** The member's own node first. The other voters are in random order, which spreads the members over them. */
  #inOrder(voters: readonly NodeInfo[]): NodeInfo[] {
    return voters
      .map((node) => ({ node, rank: node.address === this.#ownAddress ? -1 : Math.random() }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ node }) => node);
  }

  #wait(quorum: Quorum, ticket: Ticket, deadline: Deadline): Promise<void> | undefined {
    if (quorum.confirmed >= ticket) return undefined;
    if (this.#closed !== undefined) return Promise.reject(this.#closed);
    this.#want(quorum, ticket);
    return new Promise((resolve, reject) => {
      const remove = (): void => {
        this.#waiters.delete(waiter);
        if (this.#waiters.size === 0) this.#onIdle?.();
      };
      const waiter: Waiter = {
        quorum,
        ticket,
        deadline,
        isCommitting: false,
        resolve: () => resolve(remove()),
        reject: (error) => {
          remove();
          reject(error);
        },
      };
      this.#waiters.add(waiter);
    });
  }

  #want(quorum: Quorum, ticket: Ticket): void {
    if (quorum.confirmed >= ticket) return;
    quorum.wanted = Math.max(quorum.wanted, ticket);
    this.#schedule();
  }

  /** Waits for the end of this turn of the event loop, so that its calls share a request, and its responses are read. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    inRootContext(() => setImmediate(() => this.#update()));
  }

  #update(): void {
    this.#isScheduled = false;
    if (this.#closed !== undefined) return;
    const now = performance.now();
    const quorums = new Set(this.#current && [this.#current.quorum]);
    for (const { quorum } of this.#waiters) quorums.add(quorum);
    for (const quorum of quorums) {
      for (const voter of quorum.takeDue(now)) void this.#ask(quorum, voter);
      const outlook = quorum.outlook(now);
      for (const waiter of this.#waiters)
        if (waiter.quorum === quorum) this.#review(waiter, outlook);
    }
    if (this.#waiters.size === 0) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#schedule();
    }, SLOW_MS);
  }

  #review(waiter: Waiter, outlook: ReturnType<Quorum['outlook']>): void {
    const { quorum, deadline } = waiter;
    if (deadline.isOver) return waiter.reject(deadline.error(CONFIRMING));
    if (outlook === 'deposed') return waiter.reject(leadershipLost(quorum.leader));
    if (outlook === 'available' || waiter.isCommitting) return;
    // The leader may reach voters that this member cannot.
    waiter.isCommitting = true;
    const leader = { address: quorum.leader, leaderTerm: quorum.term };
    this.#barrier.pass(leader, deadline).then(waiter.resolve, (error: unknown) => {
      // A full disk says nothing about the leader, and the voters may still respond.
      if (!isDqliteError(error, 'DISK_FULL')) waiter.reject(error);
    });
  }

  async #ask(quorum: Quorum, voter: Voter): Promise<void> {
    const covered = this.#lastTicket;
    quorum.record(voter, covered, await this.#poll.positionOf(voter.address));
    for (const waiter of this.#waiters) {
      if (waiter.ticket <= waiter.quorum.confirmed) waiter.resolve();
    }
    // Do not repeat a failed request for calls that have ended.
    const isNeeded = voter.term === 'same' || this.#waiters.size > 0;
    if (isNeeded && quorum.wanted > quorum.confirmed) this.#schedule();
  }
}

function leadershipLost(address: string): DqliteError {
  return new DqliteError('LEADERSHIP_LOST', { address });
}
