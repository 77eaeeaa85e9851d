/**
 * Starts an election as soon as a majority of the voters has lost the leader, instead of after an election timeout.
 *
 * The election begins with a synthetic TimeoutNow to the local node, which skips Raft's pre-vote. The poll of the
 * other voters replaces that pre-vote: a voter that alone cannot reach the leader must not raise the term.
 */
import type { Duplex } from 'node:stream';
import { anySignal } from '../../any-signal.js';
import { isDqliteError } from '../../errors/index.js';
import { describeLastEntry } from '../../native/last-entry.js';
import type { Vote } from '../../native/log-check/votes.js';
import { skimSegment } from '../../native/segment.js';
import { readVote } from '../../native/raft-vote.js';
import { isSmallCluster } from '../../cluster-size.js';
import { timeLimit } from '../../time-limit.js';
import { backoffDelay, performance, sleep } from '../../timers.js';
import type { RaftMember } from '../node-requests.js';
import { injectMessage, readView, type NodeView, type LocalNode } from './local-node.js';
import type { PeerFailureDetector } from './peer-failure-detector.js';
import { timeoutNow, type RaftPeer } from './raft-messages.js';

/**
 * How long each voter waits for the previous candidate to win. If that candidate loses, the wait ends early. With a
 * lower value, two candidates split the vote on a busy machine. With a higher one, failover is slower if the first
 * candidate hangs.
 */
const TURN_MS = 3_000;
/** The delay between two attempts grows from the first value to the second. */
const FIRST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 250;
/** By this time, Raft has started an election by itself. */
const GIVE_UP_MS = 10_000;
/** Timeout of a request to a node. A voter that is polled makes two of them. */
const RESPONSE_MS = 1_000;
/** The dial errors that indicate that the leader's daemon or database process has exited. */
const REFUSED_CODES = new Set(['ECONNREFUSED', 'ECONNRESET', 'EPIPE']);

/** The result of probing the leader. `leads` includes a node that is too busy to respond. */
export type Probe = 'leads' | 'resigned' | 'refused' | 'unreachable';

/** What one voter knows about its leader. */
export interface LeaderFacts {
  readonly probe: Probe;
  /** Whether the leader still has a Raft connection to this voter. */
  readonly isConnected: boolean;
  readonly isSilent: boolean;
}

/** A failed probe proves nothing while the leader's messages still arrive. */
export function hasLostLeader({ probe, isConnected, isSilent }: LeaderFacts): boolean {
  if (probe === 'leads') return false;
  return probe === 'resigned' || isSilent || (probe === 'refused' && !isConnected);
}

/** Monitors the leader for one node until it is closed. */
export class LeaderMonitor {
  readonly #node: LocalNode;
  readonly #detector: Pick<PeerFailureDetector, 'isSilent' | 'isConnected'>;
  readonly #closing = new AbortController();
  #isChecking = false;
  #isRequested = false;
  /** The leader under suspicion, and this node's vote when the suspicion began. */
  #suspected: { readonly leader: bigint; readonly vote: Vote } | undefined;

  constructor(node: LocalNode, detector: Pick<PeerFailureDetector, 'isSilent' | 'isConnected'>) {
    this.#node = node;
    this.#detector = detector;
  }

  /** Call this when a peer's Raft connection has closed, or a peer has gone silent. */
  checkLeader(): void {
    this.#isRequested = true;
    if (!this.#isChecking) void this.#check();
  }

  /**
   * Responds to another voter's poll with the ID of the leader, or 0 if this node has lost it.
   *
   * @throws Error if the node does not respond
   */
  async activeLeader(): Promise<bigint> {
    const { leader } = await this.#readNodeView();
    if (leader.id === 0n || leader.address === this.#node.address) return leader.id;
    // Do not probe a silent leader. That would only time out, and the polling voter has already probed it.
    const isLost =
      this.#detector.isSilent(leader.address) || this.#hasLost(leader, await this.#probe(leader));
    return isLost ? 0n : leader.id;
  }

  close(): void {
    this.#closing.abort();
  }

  async #check(): Promise<void> {
    this.#isChecking = true;
    while (this.#isRequested && !this.#closing.signal.aborted) {
      this.#isRequested = false;
      // Ignore a failure, after which Raft's own election takes over.
      await this.#replaceLeader().catch(() => undefined);
    }
    this.#suspected = undefined;
    this.#isChecking = false;
  }

  async #replaceLeader(): Promise<void> {
    const { address, directory } = this.#node;
    const vote = await readVote(directory);
    const { leader, members } = await this.#readNodeView();
    // Other voters may have lost an election while an earlier check waited for this leader.
    if (this.#suspected?.leader !== leader.id) this.#suspected = { leader: leader.id, vote };
    const first = this.#suspected.vote;
    const candidates = candidatesFor(leader, members);
    if (!candidates.includes(address)) return;
    // Do not probe a leader that is in contact. In a large cluster it may be busy with handshakes, and a probe adds one.
    const isInContact =
      this.#detector.isConnected(leader.address) && !this.#detector.isSilent(leader.address);
    if (isInContact && !isSmallCluster(members.length)) return;
    const earlier = candidates.slice(0, candidates.indexOf(address));
    let turn = earlier.length;
    // Skip the turns of candidates that have failed with the leader. Three voters would have no majority then.
    const skipIfDown = async (other: string): Promise<void> => {
      const result = await this.#probe({ address: other });
      if (result === 'refused' || result === 'unreachable') turn -= 1;
    };
    if (candidates.length > 2) for (const other of earlier) void skipIfDown(other);
    let probe = await this.#probe(leader);
    const startedAt = performance.now();
    let before = await readVote(directory);
    let pauseMs = FIRST_PAUSE_MS;
    for (let waitedMs = 0; waitedMs < GIVE_UP_MS; waitedMs = performance.now() - startedAt) {
      if (!this.#hasLost(leader, probe)) return;
      const now = await readVote(directory);
      if (waitedMs >= (turn - defeatsSince(first, before, now)) * TURN_MS) {
        // The node ignores the message while an entry is not on its disk yet, so it may take several attempts.
        if (await this.#isLostByMajority(leader, members)) await this.#campaign(leader, now.term);
        else pauseMs = backoffDelay(pauseMs, LONGEST_PAUSE_MS);
      }
      before = now;
      await sleep(pauseMs, { signal: this.#closing.signal });
      // Another voter was elected, or this node is a candidate.
      if ((await this.#readNodeView()).leader.id !== leader.id) return;
      // The leader may have recovered. An unreachable leader needs no probe, because its messages resume.
      if (probe !== 'unreachable') probe = await this.#probe(leader);
    }
  }

  #hasLost({ address }: RaftPeer, probe: Probe): boolean {
    const [isConnected, isSilent] = [
      this.#detector.isConnected(address),
      this.#detector.isSilent(address),
    ];
    return hasLostLeader({ probe, isConnected, isSilent });
  }

  async #readNodeView(): Promise<NodeView> {
    const signal = this.#timeout(RESPONSE_MS);
    return readView(await this.#node.connectToNode(signal), signal);
  }

  async #probe({ address }: Pick<RaftPeer, 'address'>): Promise<Probe> {
    const signal = this.#timeout(RESPONSE_MS);
    let stream: Duplex;
    try {
      ({ stream } = await this.#node.dial(address, signal));
    } catch (error) {
      return isConnectionRefused(error) ? 'refused' : 'unreachable';
    }
    try {
      return (await readView(stream, signal)).leader.address === address ? 'leads' : 'resigned';
    } catch {
      return 'leads';
    }
  }

  /**
   * Polls the other voters, and resolves as soon as the result is certain. This node counts as having lost the leader.
   */
  async #isLostByMajority(leader: RaftPeer, members: readonly RaftMember[]): Promise<boolean> {
    const voters = members.filter(({ isVoter }) => isVoter).length;
    const others = candidatesFor(leader, members).filter(
      (address) => address !== this.#node.address,
    );
    const decided = new AbortController();
    const signal = anySignal(decided.signal, this.#timeout(2 * RESPONSE_MS));
    let agreeing = 1;
    const poll = async (address: string): Promise<void> => {
      if ((await this.#node.pollLeader(address, signal)) === 0n) agreeing += 1;
      if (agreeing > voters / 2) decided.abort();
    };
    await Promise.allSettled(others.map(poll));
    return agreeing > voters / 2;
  }

  /** The node ignores this message unless it still follows `leader` in `term`. */
  async #campaign(leader: RaftPeer, term: bigint): Promise<void> {
    const last = await describeLastEntry(this.#node.directory, skimSegment);
    if (last !== undefined) injectMessage(leader, this.#node, timeoutNow(term, last));
  }

  #timeout(ms: number): AbortSignal {
    return anySignal(this.#closing.signal, timeLimit(ms));
  }
}

/** The voters that can succeed `leader`, in the order in which they campaign; none while there is no leader. */
export function candidatesFor(leader: RaftPeer, members: readonly RaftMember[]): readonly string[] {
  if (leader.id === 0n) return [];
  return members
    .filter(({ address, isVoter }) => isVoter && address !== leader.address)
    .map(({ address }) => address)
    .sort();
}

/**
 * Counts the candidates that this node has denied its vote since `first` because its log is newer. Each one moves this
 * node's turn forward. Two readings must agree, because the vote is written after the term.
 */
export function defeatsSince(first: Vote, before: Vote, now: Vote): number {
  const isDenied = now.candidate === 0n && before.candidate === 0n && now.term === before.term;
  return isDenied ? Number(now.term - first.term) : 0;
}

function isConnectionRefused(error: unknown): boolean {
  if (!isDqliteError(error, 'CONNECTION_LOST') || !(error.cause instanceof Error)) return false;
  const code: unknown = Reflect.get(error.cause, 'code');
  return typeof code === 'string' && REFUSED_CODES.has(code);
}
