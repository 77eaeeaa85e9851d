/** A connection to the leader for reading and changing the membership. */
import { isDqliteError, LEADER_LOST } from '../errors/index.js';
import type { DqliteConnection, LeaderConnector } from '../client/index.js';
import { IdleConnections } from '../client/leader/idle-connections.js';
import { MAX_LAG_MS, storesInTime, type FollowerProgress } from '../client/leader/replication.js';
import { timeLimit } from '../time-limit.js';
import { sleep } from '../timers.js';
import type { NodeInfo, NodeRole } from '../values.js';
import type { Prober } from './probe.js';
import type { MemberState, RoleStep } from './roles/index.js';

/** Timeout of a request to the leader. */
const REQUEST_TIMEOUT_MS = 10_000;
/** A promotion waits until the node has the whole log (dqlite-protocol.md, "Membership"). */
const PROMOTION_TIMEOUT_MS = 60_000;
const LOAD_POLL_MS = 50;
const RETRY_DELAY_MS = 250;
const NOT_PROBED = { online: false, failureDomain: 0n, weight: 0n };

/** The cluster as the leader reports it. */
export interface ClusterView {
  readonly leader: NodeInfo;
  readonly members: readonly NodeInfo[];
}

/**
 * Runs `work` on a connection to the leader. Rejects with NO_LEADER if there is no leader.
 *
 * @param searchTimeoutMs the timeout of leader discovery
 */
export async function callLeader<T>(
  { connector, prober }: { readonly connector: LeaderConnector; readonly prober: Prober },
  signal: AbortSignal,
  work: (session: LeaderSession) => Promise<T>,
  searchTimeoutMs = 30_000,
): Promise<T> {
  const connection = await connector.connect({ signal, deadlineMs: searchTimeoutMs });
  const session = new LeaderSession(connection, prober, signal);
  try {
    const result = await work(session);
    connector.release(connection);
    return result;
  } catch (error) {
    connection.close();
    throw error;
  } finally {
    session.close();
  }
}

/**
 * Runs `work` until it succeeds, `signal` aborts, or it fails permanently. Elections, lost connections and changes in
 * progress are transient. `work` must reread the cluster's state each time, because an attempt whose response was lost
 * may have succeeded.
 */
export async function retryTransient<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      const isTransient = isDqliteError(error, ...LEADER_LOST, 'OUTCOME_UNKNOWN', 'BUSY');
      if (signal.aborted || !isTransient) throw error;
      await sleep(RETRY_DELAY_MS, { signal }).catch(() => {
        throw error;
      });
    }
  }
}

export class LeaderSession {
  readonly #connection: DqliteConnection;
  readonly #prober: Prober;
  readonly #signal: AbortSignal;
  /** The probes of one session share their connections. A later session also tests that a member accepts new ones. */
  readonly #probed = new IdleConnections();

  constructor(connection: DqliteConnection, prober: Prober, signal: AbortSignal) {
    this.#connection = connection;
    this.#prober = prober;
    this.#signal = signal;
  }

  /** The leader's address. */
  get address(): string {
    return this.#connection.address;
  }

  /** The leader's member list, or `undefined` while the leader does not list itself yet. */
  async view(): Promise<ClusterView | undefined> {
    const members = await this.#connection.cluster(this.#wait(REQUEST_TIMEOUT_MS));
    const leader = members.find(({ address }) => address === this.address);
    return leader === undefined ? undefined : { leader, members };
  }

  /**
   * The members, with the result of probing each one.
   *
   * @param isRelevant selects the members to probe. The others count as offline. Default: all members.
   */
  async states(
    isRelevant: (member: NodeInfo) => boolean = () => true,
  ): Promise<{ leader: NodeInfo; members: MemberState[] }> {
    const members = await this.#connection.cluster(this.#wait(REQUEST_TIMEOUT_MS));
    const probed = await this.#prober.probe(members.filter(isRelevant), this.#signal, this.#probed);
    const progress = await this.#connection.replication(this.#wait(REQUEST_TIMEOUT_MS));
    const states = members.map((member) => ({
      ...(probed.find(({ id }) => id === member.id) ?? { ...member, ...NOT_PROBED }),
      ...(progress && { log: logOf(progress.find(({ id }) => id === member.id)) }),
    }));
    const leader = members.find(({ address }) => address === this.address);
    return { leader: leader ?? { id: 0n, address: this.address, role: 'voter' }, members: states };
  }

  /**
   * Whether the leader can have a stand-by while it is the only voter. After a crash, other builds of libdqlite reuse the
   * term and the index of an entry that they have sent but not stored, and the stand-by then keeps the wrong entry.
   */
  async supportsOnlyStandBy(): Promise<boolean> {
    // Only the pinned engine reports its replication.
    return (await this.#connection.replication(this.#wait(REQUEST_TIMEOUT_MS))) !== undefined;
  }

  /** Waits while any of `nodes` is loading the log. Returns false after the timeout, although the nodes keep loading. */
  async untilLoaded(
    nodes: readonly NodeInfo[],
    timeoutMs = PROMOTION_TIMEOUT_MS,
  ): Promise<boolean> {
    for (const timeout = timeLimit(timeoutMs); !timeout.aborted;) {
      const progress = await this.#connection.replication(this.#wait(REQUEST_TIMEOUT_MS));
      const awaited = progress?.filter(({ id }) => nodes.some((node) => node.id === id)) ?? [];
      if (awaited.every((node) => logOf(node) === 'current')) return true;
      await sleep(LOAD_POLL_MS, { signal: this.#signal });
    }
    return false;
  }

  /** Adds a spare. Also succeeds if a member already has this id and address. */
  async add(id: bigint, address: string): Promise<void> {
    const change = this.#connection.add(id, address, this.#wait(REQUEST_TIMEOUT_MS));
    await this.#ignoreIfDone(change, id, (member) => member?.address === address);
  }

  /** Also succeeds if the member already has this role. */
  async assign(id: bigint, role: NodeRole): Promise<void> {
    const timeout = role === 'spare' ? REQUEST_TIMEOUT_MS : PROMOTION_TIMEOUT_MS;
    const change = this.#connection.assign(id, role, this.#wait(timeout));
    await this.#ignoreIfDone(change, id, (member) => member?.role === role);
  }

  /** Also succeeds if the node is not a member. */
  async remove(id: bigint): Promise<void> {
    const change = this.#connection.remove(id, this.#wait(REQUEST_TIMEOUT_MS));
    await this.#ignoreIfDone(change, id, (member) => member === undefined);
  }

  async transfer(id: bigint): Promise<void> {
    await this.#connection.transfer(id, this.#wait(REQUEST_TIMEOUT_MS));
  }

  /**
   * Assigns the step's role to the first candidate that the leader accepts, and returns that candidate. Any error other
   * than a rejection, such as lost leadership or another change in progress, is thrown immediately.
   *
   * @throws DqliteError `MEMBERSHIP` if the leader rejects all candidates
   */
  async take(step: RoleStep): Promise<MemberState> {
    let rejection: unknown;
    for (const candidate of step.candidates) {
      try {
        // The leader and a starting node may both prepare a promotion. The slower one must not undo it.
        if (step.role === 'stand-by' && (await this.#isVoter(candidate.id))) return candidate;
        await this.assign(candidate.id, step.role);
        return candidate;
      } catch (error) {
        if (!isDqliteError(error, 'MEMBERSHIP')) throw error;
        rejection = error;
      }
    }
    throw rejection;
  }

  /** Closes the connections of the probes. The connection to the leader belongs to the caller. */
  close(): void {
    this.#probed.close();
  }

  /**
   * Makes a change idempotent. Raft rejects a change that was already made, by another member or by an attempt whose
   * response was lost.
   */
  async #ignoreIfDone(
    change: Promise<void>,
    id: bigint,
    isInRequestedState: (member: NodeInfo | undefined) => boolean,
  ): Promise<void> {
    try {
      await change;
    } catch (error) {
      if (!isDqliteError(error, 'MEMBERSHIP')) throw error;
      const members = await this.#connection.cluster(this.#wait(REQUEST_TIMEOUT_MS));
      if (!isInRequestedState(members.find((member) => member.id === id))) throw error;
    }
  }

  async #isVoter(id: bigint): Promise<boolean> {
    const members = await this.#connection.cluster(this.#wait(REQUEST_TIMEOUT_MS));
    return members.some((member) => member.id === id && member.role === 'voter');
  }

  #wait(deadlineMs: number): { signal: AbortSignal; deadlineMs: number } {
    return { signal: this.#signal, deadlineMs };
  }
}

function logOf(progress: FollowerProgress | undefined): NonNullable<MemberState['log']> {
  if (progress === undefined) return 'missing';
  if (progress.missingBytes === 0 && progress.hasStored) return 'current';
  if (progress.lagMs > MAX_LAG_MS) return 'behind';
  return storesInTime(progress) ? 'current' : 'missing';
}
