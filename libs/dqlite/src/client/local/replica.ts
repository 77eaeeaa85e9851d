/** What a member knows about its own copy of the databases (docs/internals/local-reads.md). Its clients share it. */
import { inRootContext } from '../../root-context.js';
import { isSmallCluster } from '../../cluster-size.js';
import { performance } from '../../timers.js';
import type { Dial, NodeInfo } from '../../values.js';
import type { Position } from '../../wire/index.js';
import { PoolSlots } from '../pool-slots.js';
import { votersOf } from '../leader/poll-schedule.js';
import { confirmedLeader, PositionPoll, type NodeReport } from './position-poll.js';
import type { LocalRead } from './read-options.js';
import { ReadRequirements } from './read-requirements.js';

/** The time between two calls of {@link Replica.refresh}. A read with a larger bound does not wait for the network. */
export const REFRESH_INTERVAL_MS = 1000;

/** How long a spare keeps its unused connections to the voters. */
const KEEP_CONNECTIONS_MS = 30_000;

/** The limit of each use, so that one member's statements occupy at most half of the threads for reads. */
const MAX_READERS = 16;

export interface ReplicaOptions {
  /** The address of the member's own node. */
  readonly address: string;
  readonly dial: Dial;
  readonly servers: () => readonly Pick<NodeInfo, 'address' | 'role'>[];
}

export class Replica {
  readonly address: string;
  /** Each local connection that is in use holds a slot, whichever client it belongs to. */
  readonly readers = new PoolSlots(MAX_READERS, "the member's copy");
  readonly #servers: ReplicaOptions['servers'];
  readonly #poll: PositionPoll;
  readonly #requirements = new ReadRequirements();
  readonly #silenceListeners = new Set<() => void>();
  /** According to the last confirmed leader. */
  #voters: readonly string[] | undefined;
  #isReplicating = false;
  #isNodeUsable = true;
  #isSpare = false;
  #isLeader = false;
  #ownReport: Promise<NodeReport | undefined> | undefined;
  #askedAt = -Infinity;
  /** Whether the last poll found a leader, or a node on another build, which cannot confirm one. */
  #mayHaveLeader = true;
  #reachesQuorum = true;
  #failedAt = -Infinity;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  constructor({ address, dial, servers }: ReplicaOptions) {
    this.address = address;
    this.#servers = servers;
    this.#poll = new PositionPoll(dial, servers);
  }

  /** Whether a read should try the local copy. The guarantees depend on the positions alone. */
  get hasCopy(): boolean {
    return this.#isReplicating && this.#isNodeUsable;
  }

  /** Whether the member's node, when it was last asked, lacked only a role in order to have a copy. */
  get isSpare(): boolean {
    return this.#isSpare;
  }

  /** Whether the member's node was the leader when it was last asked. */
  get isLeader(): boolean {
    return this.#isLeader;
  }

  /** Whether a majority of the voters responded to the last poll. True for a member that does not poll. */
  get reachesQuorum(): boolean {
    return this.#reachesQuorum || !this.hasCopy;
  }

  /** Updates {@link hasCopy} before the next refresh, because a cluster promotes a spare when it is losing voters. */
  checkPromotion(read: LocalRead): Promise<unknown> {
    return read.deadline.waitFor(this.#askOwnNode());
  }

  /** Makes later local reads see everything that a node had applied when it responded with `position`. */
  observe(position: Position | undefined): void {
    if (position === undefined) this.#requirements.invalidate(performance.now());
    else this.#requirements.observe(position);
  }

  /** Makes later local reads see everything that is committed now. */
  requireCurrent(): void {
    this.observe(undefined);
    this.#failedAt = -Infinity;
    void this.#confirm();
  }

  /** The position that a node needs in order to answer `read`; undefined without a recent enough confirmation. */
  positionFor({ currentAt }: LocalRead): Position | undefined {
    return this.#requirements.positionFor(currentAt);
  }

  /** Like {@link positionFor}, after a new confirmation. Does not ask for one if the last attempt has just failed. */
  async confirmFor(read: LocalRead): Promise<Position | undefined> {
    if (performance.now() - this.#failedAt < REFRESH_INTERVAL_MS) return undefined;
    await read.deadline.waitFor(this.#confirm());
    return this.positionFor(read);
  }

  /** Whether the cluster has no quorum, so that only the local copy can answer `read`. */
  async isLeaderless(read: LocalRead): Promise<boolean> {
    await this.confirmFor(read);
    return !this.#mayHaveLeader;
  }

  /** Calls `listener` while the member's node does not respond and a leader may. Returns an unsubscribe function. */
  onSilence(listener: () => void): () => void {
    this.#silenceListeners.add(listener);
    return () => this.#silenceListeners.delete(listener);
  }

  /** Checks the member's node, and confirms its copy in advance: that is impossible once the quorum is lost. */
  async refresh(): Promise<void> {
    const isAsking = performance.now() - this.#askedAt < KEEP_CONNECTIONS_MS;
    this.#poll.keepOnly([this.address, ...(isAsking ? this.#candidates() : [])]);
    const own = await this.#askOwnNode();
    if (own === undefined) {
      if (!this.hasCopy) return;
      await this.#confirm();
      if (!this.#mayHaveLeader) return;
      this.#isNodeUsable = false;
      for (const listener of this.#silenceListeners) listener();
      return;
    }
    this.#isNodeUsable = own.position !== undefined;
    if (own.position === undefined) return;
    this.#requirements.reached(own.position.index);
    // A spare of a small cluster asks once, so that it has a confirmation from the moment of its promotion.
    const isFirst = this.#askedAt === -Infinity && isSmallCluster(this.#servers().length);
    const shouldAsk = this.#replicates(own) || isFirst;
    // A node may never learn that it has become a spare, so the leader's report takes precedence.
    if (!shouldAsk || !(await this.#confirm())) this.#isReplicating = this.#replicates(own);
  }

  close(): void {
    this.#poll.close();
  }

  /** Concurrent callers share a request. */
  #askOwnNode(): Promise<NodeReport | undefined> {
    this.#ownReport ??= inRootContext(async () => {
      const own = await this.#poll.ask(this.address);
      this.#ownReport = undefined;
      const replicates = own !== undefined && this.#replicates(own);
      if (this.#isSpare && replicates) this.#isReplicating = true;
      this.#isSpare = own?.position !== undefined && !replicates;
      this.#isLeader = own?.position?.isLeader === true;
      return own;
    });
    return this.#ownReport;
  }

  /** Resolves with whether a confirmation succeeded that began after this call. Concurrent callers share it. */
  #confirm(): Promise<boolean> {
    this.#next ??= inRootContext(async () => {
      await this.#running;
      this.#next = undefined;
      const confirmed = this.#askVoters();
      this.#running = confirmed;
      return confirmed;
    });
    return this.#next;
  }

  async #askVoters(): Promise<boolean> {
    const startedAt = performance.now();
    this.#askedAt = startedAt;
    const reports = await this.#poll.askVoters(this.#candidates());
    const leader = confirmedLeader(reports);
    this.#reachesQuorum = leader !== undefined || hasQuorum(reports, this.address);
    this.#mayHaveLeader =
      leader !== undefined || reports.some(({ position }) => position === undefined);
    if (leader?.position === undefined) {
      this.#voters = undefined;
      this.#failedAt = performance.now();
      return false;
    }
    this.#voters = votersOf(leader.members);
    this.#failedAt = -Infinity;
    this.#isReplicating = this.#replicates(leader);
    this.#requirements.confirm(startedAt, leader.position);
    return true;
  }

  #candidates(): readonly string[] {
    return this.#voters ?? [this.address, ...votersOf(this.#servers())];
  }

  #replicates({ members }: NodeReport): boolean {
    return members.some(({ address, role }) => address === this.address && role !== 'spare');
  }
}

/** Whether `reports` are from a majority of the voters that the node at `own` knows. */
function hasQuorum(reports: readonly NodeReport[], own: string): boolean {
  const voters = votersOf(reports.find(({ address }) => address === own)?.members ?? []);
  return reports.filter(({ address }) => voters.includes(address)).length > voters.length / 2;
}
