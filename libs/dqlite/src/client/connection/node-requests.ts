/** Requests that need no database: the leader, the member list and membership changes. */
import { DqliteError, isDqliteError } from '../../errors/index.js';
import type { NodeInfo, NodeRole } from '../../values.js';
import {
  encodeRequest,
  type DumpedFile,
  type ReplicationEntry,
  type Request,
  type Response,
} from '../../wire/index.js';
import { Deadline, type WaitOptions } from '../deadline.js';
import type { Channel } from './channel.js';
import { requestOne } from './exchanges.js';

/** A promotion waits until the node has caught up. */
const MEMBERSHIP_DEADLINE_MS = 60_000;

/** A dump is one message, whatever the size of the database. */
const MAX_DUMP_BYTES = 2 ** 32;

/** The leader, as reported by a node. */
export interface LeaderAnswer {
  readonly id: bigint;
  readonly address: string;
}

/** The metadata that a node reports about itself. */
export interface NodeMetadata {
  readonly failureDomain: bigint;
  readonly weight: bigint;
}

export interface FollowerProgress extends NodeInfo, ReplicationEntry {}

export class NodeRequests {
  readonly #channel: Channel;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  async leader(options?: WaitOptions): Promise<LeaderAnswer | undefined> {
    const { id, address } = await this.#request(
      'server',
      { type: 'leader' },
      new Deadline(options),
    );
    return address === '' ? undefined : { id, address };
  }

  async register(options?: WaitOptions, id = 0n): Promise<void> {
    await this.#request('welcome', { type: 'client', id }, new Deadline(options));
  }

  async cluster(options?: WaitOptions): Promise<NodeInfo[]> {
    const response = await this.#request('servers', { type: 'cluster' }, new Deadline(options));
    // Treat an unknown role, from a newer server, as one that neither votes nor replicates.
    return response.servers.map(({ id, address, role }) => ({
      id,
      address,
      role: role ?? 'spare',
    }));
  }

  async describe(options?: WaitOptions): Promise<NodeMetadata> {
    const response = await this.#request('metadata', { type: 'describe' }, new Deadline(options));
    return { failureDomain: response.failureDomain, weight: response.weight };
  }

  async replication(options?: WaitOptions): Promise<FollowerProgress[] | undefined> {
    const request = { type: 'describe', withReplication: true } as const;
    const { replication } = await this.#request('metadata', request, new Deadline(options));
    if (replication === undefined) return undefined;
    return (await this.cluster(options)).flatMap((node) => {
      const entry = replication.find(({ id }) => id === node.id);
      return entry === undefined ? [] : [{ ...node, ...entry }];
    });
  }

  async weight(weight: bigint, options?: WaitOptions): Promise<void> {
    await this.#request('empty', { type: 'weight', weight }, new Deadline(options));
  }

  add(id: bigint, address: string, options?: WaitOptions): Promise<void> {
    return this.#changeMembership({ type: 'add', id, address }, options);
  }

  async assign(id: bigint, role: NodeRole, options?: WaitOptions): Promise<void> {
    if (role !== 'voter') await this.#rejectLastVoter(id, options);
    return this.#changeMembership({ type: 'assign', id, role }, options);
  }

  async remove(id: bigint, options?: WaitOptions): Promise<void> {
    await this.#rejectLastVoter(id, options);
    return this.#changeMembership({ type: 'remove', id }, options);
  }

  transfer(id: bigint, options?: WaitOptions): Promise<void> {
    return this.#changeMembership({ type: 'transfer', id }, options);
  }

  async dump(name: string, options?: WaitOptions): Promise<readonly DumpedFile[]> {
    const { decoder } = this.#channel;
    const limit = decoder.maxBodyBytes;
    decoder.maxBodyBytes = MAX_DUMP_BYTES;
    try {
      const deadline = new Deadline(options, MEMBERSHIP_DEADLINE_MS);
      return (await this.#request('files', { type: 'dump', name }, deadline)).files;
    } finally {
      decoder.maxBodyBytes = limit;
    }
  }

  #request<T extends Response['type']>(
    expected: T,
    request: Request,
    deadline: Deadline,
  ): Promise<Extract<Response, { type: T }>> {
    return requestOne(this.#channel, expected, encodeRequest(request), 'none', deadline);
  }

  async #changeMembership(request: Request, options: WaitOptions | undefined): Promise<void> {
    const deadline = new Deadline(options, MEMBERSHIP_DEADLINE_MS);
    try {
      await requestOne(this.#channel, 'empty', encodeRequest(request), 'durable', deadline);
    } catch (error) {
      if (!isDqliteError(error, 'SQL') || error.serverMessage === undefined) throw error;
      const { address } = this.#channel;
      const details = { cause: error, serverMessage: error.serverMessage };
      throw new DqliteError('MEMBERSHIP', { address, reason: error.serverMessage }, details);
    }
  }

  /**
   * Raft would accept this change, and the cluster could never elect a leader again (dqlite-protocol.md, "Membership").
   */
  async #rejectLastVoter(id: bigint, options: WaitOptions | undefined): Promise<void> {
    const voters = (await this.cluster(options)).filter(({ role }) => role === 'voter');
    if (voters.length === 1 && voters[0]?.id === id) throw new DqliteError('LAST_VOTER', { id });
  }
}
