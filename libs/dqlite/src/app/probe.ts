/** Probes which members are online, and reads their failure domains and weights. */
import { availableParallelism } from 'node:os';
import { DqliteConnection, type NodeMetadata, type WaitOptions } from '../client/index.js';
import { sleep as pause } from '../timers.js';
import type { Dial, NodeInfo } from '../values.js';
import type { MemberState } from './roles/index.js';

/** A probe fails if the node does not respond within this time. */
const PROBE_TIMEOUT_MS = 2000;
/** The delay before a failed probe is retried. */
const RETRY_DELAY_MS = 500;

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

  /** The states of all `members`, in the same order. Rejects only if `signal` aborts. */
  async probe(members: readonly NodeInfo[], signal: AbortSignal): Promise<MemberState[]> {
    const responses = new Map<bigint, NodeMetadata>();
    const waiting = [...members];
    const work = async (): Promise<void> => {
      for (let member = waiting.shift(); member !== undefined; member = waiting.shift()) {
        const metadata = await this.#probeWithRetry(member, signal);
        if (metadata !== undefined) responses.set(member.id, metadata);
      }
    };
    // Use at least four workers, so that one offline node does not delay the others on a small machine.
    const workers = Math.max(4, availableParallelism());
    await Promise.all(Array.from({ length: workers }, work));
    signal.throwIfAborted();
    for (const [id, metadata] of responses) this.#known.set(id, metadata);
    return members.map((member) => {
      const metadata = this.#known.get(member.id) ?? { failureDomain: 0n, weight: 0n };
      return { ...member, ...metadata, online: responses.has(member.id) };
    });
  }

  /** Whether a node sees itself as a voter. False if it does not respond in time. */
  async knowsItIsVoter({ id, address }: NodeInfo, signal: AbortSignal): Promise<boolean> {
    const members = await this.membersKnownTo(address, signal);
    return members?.some((member) => member.id === id && member.role === 'voter') === true;
  }

  /**
   * The configuration in a node's own log, whether committed or not. `undefined` if the node does not respond in time.
   */
  membersKnownTo(address: string, signal: AbortSignal): Promise<NodeInfo[] | undefined> {
    return this.#request(address, signal, (node, wait) => node.cluster(wait));
  }

  async #probeWithRetry(
    { id, address }: NodeInfo,
    signal: AbortSignal,
  ): Promise<NodeMetadata | undefined> {
    let metadata = await this.#describe(address, signal);
    if (metadata === undefined && !this.#offline.has(id)) {
      await pause(RETRY_DELAY_MS, undefined, { signal }).catch(() => undefined);
      metadata = await this.#describe(address, signal);
    }
    signal.throwIfAborted();
    if (metadata === undefined) this.#offline.add(id);
    else this.#offline.delete(id);
    return metadata;
  }

  #describe(address: string, signal: AbortSignal): Promise<NodeMetadata | undefined> {
    return this.#request(address, signal, (node, wait) => node.describe(wait));
  }

  async #request<T>(
    address: string,
    signal: AbortSignal,
    send: (node: DqliteConnection, wait: WaitOptions) => Promise<T>,
  ): Promise<T | undefined> {
    const wait = { signal, deadlineMs: PROBE_TIMEOUT_MS };
    let connection: DqliteConnection | undefined;
    try {
      connection = await DqliteConnection.connect({ dial: this.#dial, address, ...wait });
      return await send(connection, wait);
    } catch {
      return undefined;
    } finally {
      connection?.close();
    }
  }
}
