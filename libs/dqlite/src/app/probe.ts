/** Probes which members are online, and reads their failure domains and weights. */
import { anySignal } from '../any-signal.js';
import type { DqliteConnection, NodeMetadata, WaitOptions } from '../client/index.js';
import { IdleConnections } from '../client/leader/idle-connections.js';
import { timingFor } from '../client/leader/poll-schedule.js';
import type { FollowerProgress } from '../client/leader/replication.js';
import { sleep } from '../timers.js';
import type { Dial, NodeInfo } from '../values.js';
import type { MemberState } from './roles/index.js';

/** A probe fails if the node does not respond within this time. */
const PROBE_TIMEOUT_MS = 2000;
/** The delay before a failed probe is retried. */
const RETRY_DELAY_MS = 500;
/** With fewer concurrent probes, offline members delay the others. With more, the TLS handshakes delay each other. */
const CONCURRENT_PROBES = 16;

/**
 * Requests the members' metadata, and caches it for when they are offline.
 *
 * A member counts as offline only after two failed probes in a row. Roles depend on the result, and one pause of a busy
 * machine or one lost packet should not move a vote, which copies the whole database to a spare.
 */
export class Prober {
  readonly #known = new Map<bigint, NodeMetadata>();
  /** The members that were offline at the last probe. Their probes are not retried. */
  readonly #offline = new Set<bigint>();
  readonly #dial: Dial;

  constructor(dial: Dial) {
    this.#dial = dial;
  }

  /**
   * The states of all `members`, in the same order. Rejects only if `signal` aborts.
   *
   * @param connections keeps the connections for further probes. Default: each probe has its own connection.
   */
  async probe(
    members: readonly NodeInfo[],
    signal: AbortSignal,
    connections?: IdleConnections,
  ): Promise<MemberState[]> {
    const responses = new Map<bigint, NodeMetadata>();
    const waiting = [...members];
    const work = async (): Promise<void> => {
      // Each worker has its own signal, because Node warns about a signal with more than ten listeners.
      const own = anySignal(signal);
      for (let member = waiting.shift(); member !== undefined; member = waiting.shift()) {
        const metadata = await this.#probeWithRetry(member, members, own, connections);
        if (metadata !== undefined) responses.set(member.id, metadata);
      }
    };
    const workers = Math.min(CONCURRENT_PROBES, members.length);
    await Promise.all(Array.from({ length: workers }, work));
    signal.throwIfAborted();
    for (const [id, metadata] of responses) this.#known.set(id, metadata);
    return members.map((member) => {
      const metadata = this.#known.get(member.id) ?? { failureDomain: 0n, weight: 0n };
      return { ...member, ...metadata, online: responses.has(member.id) };
    });
  }

  /**
   * The configuration in a node's own log, whether committed or not. `undefined` if the node does not respond in time.
   */
  membersKnownTo(address: string, signal: AbortSignal): Promise<NodeInfo[] | undefined> {
    return this.#request(address, signal, (node, wait) => node.cluster(wait));
  }

  /** The leader that a node follows. `undefined` if it has none, or does not respond in time. */
  leaderKnownTo(
    address: string,
    signal: AbortSignal,
    connections: IdleConnections,
  ): Promise<Pick<NodeInfo, 'id' | 'address'> | undefined> {
    return this.#request(address, signal, (node, wait) => node.leader(wait), connections);
  }

  /** The progress that a leader reports. Empty if it does not measure any, or does not respond in time. */
  async progressKnownTo(
    address: string,
    signal: AbortSignal,
    connections?: IdleConnections,
  ): Promise<readonly FollowerProgress[]> {
    const read = this.#request(
      address,
      signal,
      (node, wait) => node.replication(wait),
      connections,
    );
    return (await read) ?? [];
  }

  async #probeWithRetry(
    { id, address, role }: NodeInfo,
    members: readonly NodeInfo[],
    signal: AbortSignal,
    connections: IdleConnections | undefined,
  ): Promise<NodeMetadata | undefined> {
    const describe = (deadlineMs: number): Promise<NodeMetadata | undefined> =>
      this.#request(address, signal, (node, wait) => node.describe(wait), connections, deadlineMs);
    let metadata = await describe(PROBE_TIMEOUT_MS);
    if (metadata === undefined && !this.#offline.has(id)) {
      await sleep(RETRY_DELAY_MS, { signal }).catch(() => undefined);
      // Wait longer for a voter or a stand-by. It may be busy with the handshakes of all members, and would lose its role.
      metadata = await describe(
        role === 'spare' ? PROBE_TIMEOUT_MS : timingFor(members).attemptTimeoutMs,
      );
    }
    signal.throwIfAborted();
    if (metadata === undefined) this.#offline.add(id);
    else this.#offline.delete(id);
    return metadata;
  }

  async #request<T>(
    address: string,
    signal: AbortSignal,
    send: (node: DqliteConnection, wait: WaitOptions) => Promise<T>,
    connections?: IdleConnections,
    deadlineMs = PROBE_TIMEOUT_MS,
  ): Promise<T | undefined> {
    const wait = { signal, deadlineMs };
    const pool = connections ?? new IdleConnections();
    let connection = pool.take(address);
    try {
      connection ??= await pool.connect({ dial: this.#dial, address, ...wait });
      return await send(connection, wait);
    } catch {
      return undefined;
    } finally {
      if (connection !== undefined) pool.keep(connection);
      if (connections === undefined) pool.close();
    }
  }
}
