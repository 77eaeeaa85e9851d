/** Asks the members for their free disk space and memory, before an operation that needs much of them. */
import type { NodeRole } from '@microcluster/dqlite';
import { fallbackBytes, oldestStoredIndex } from '@microcluster/dqlite/internal';
import { isGoPeer } from '../../client/peer-kind.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { Peers } from '../../cluster/peers/peers.js';
import { readDatabaseSize, readMemoryUsage } from '../../database/engine/database-size.js';
import { exhaustedBelow } from '../../database/engine/decide-space.js';
import { LIBRARY_LABEL } from '../../database/engine/library-label.js';
import { MAX_TRANSACTION_BYTES, MEMORY_FACTORS } from '../../database/engine/memory-model.js';
import { processMemory } from '../../database/engine/process-memory.js';
import { readSpace } from '../../database/engine/space-guard.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { sameAddress } from '../../protocol/address.js';
import {
  memberStorageSchema,
  STORAGE_PATH,
  type MemberStorage,
} from '../../protocol/member-storage.js';
import { parseValue } from '../../protocol/parse-body.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';

const REQUEST_TIMEOUT_MS = 5_000;
const MIB = 2 ** 20;

export interface StorageSurveyDeps {
  readonly args: Pick<ParsedDaemonArgs, 'minimumFreeBytes'>;
  readonly state: Pick<StateDirectory, 'databasePath'>;
  readonly identity: Pick<MemberIdentity, 'address'>;
  readonly trust: Pick<TrustStore, 'list'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
  readonly peers: Pick<Peers, 'with'>;
}

export interface SurveyedMember {
  readonly name: string;
  readonly address: string;
  readonly role: NodeRole;
  /** `unsupported` for a Go member, and `unknown` if only its database node responds. */
  readonly storage: MemberStorage | 'offline' | 'unsupported' | 'unknown';
}

/**
 * Whether a member must have room for an operation. A spare has a copy of the database only if it has had another role.
 * The stand-by of an only voter must not block it.
 */
export function needsRoom(
  role: NodeRole,
  storage: MemberStorage,
  members: readonly Pick<SurveyedMember, 'role'>[],
): boolean {
  if (role === 'stand-by') return members.filter((it) => it.role === 'voter').length > 1;
  return role !== 'spare' || storage.oldest_index !== undefined;
}

export class StorageSurvey {
  constructor(private readonly deps: StorageSurveyDeps) {}

  /** The response of this member at {@link STORAGE_PATH}. */
  async local(): Promise<MemberStorage> {
    const { args, state, runtime } = this.deps;
    const isDqlite = runtime.opened.name === 'dqlite';
    const space = await readSpace(state.databasePath);
    const oldest = await oldestStoredIndex(state.databasePath);
    return {
      engine: isDqlite ? LIBRARY_LABEL : runtime.opened.name,
      can_compact: isDqlite,
      disk_free: space.free + (await fallbackBytes(state.databasePath)),
      disk_minimum: exhaustedBelow(space, args.minimumFreeBytes),
      memory_available: (await processMemory(process.pid)).available,
      moves_pages: isDqlite,
      ...(oldest !== undefined && { oldest_index: oldest }),
    };
  }

  async of(address: string, signal: AbortSignal): Promise<SurveyedMember['storage']> {
    if (sameAddress(address, this.deps.identity.address)) return this.local();
    try {
      const reply = await this.deps.peers.with(address, (client) =>
        client.request('GET', STORAGE_PATH, { signal, timeoutMs: REQUEST_TIMEOUT_MS }),
      );
      return parseValue(memberStorageSchema, reply, 'storage');
    } catch (error) {
      signal.throwIfAborted();
      return isGoPeer(error) ? 'unsupported' : 'unknown';
    }
  }

  async all(signal: AbortSignal): Promise<SurveyedMember[]> {
    const { runtime, trust } = this.deps;
    const members = await Promise.all(
      (await runtime.opened.members(signal)).map(async ({ address, role }) => ({
        name: trust.list().find((it) => sameAddress(it.address, address))?.name ?? address,
        address,
        role,
        storage: await this.of(address, signal),
      })),
    );
    if (members.every(({ storage }) => storage !== 'unknown')) return members;
    const offline = new Set(
      (await runtime.opened.unavailableMembers(signal)).map(({ address }) => address),
    );
    return members.map((member) =>
      member.storage === 'unknown' && offline.has(member.address)
        ? { ...member, storage: 'offline' }
        : member,
    );
  }

  /**
   * Checks that the cluster can take a transaction of `bytes`. The leader judges it again, but only when it has been
   * written. A backup has as many pages as its restore writes, so the leader's rule applies to it here too. An imported
   * file can have emptier pages, so it must only fit into the free memory of every member with a copy that responds.
   *
   * @throws MicroclusterError `MEMORY_FULL` or `CONFLICT`
   */
  async requireRoom(
    operation: 'restore' | 'import',
    bytes: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { name: engine, sql } = this.deps.runtime.opened;
    // The embedded engine writes a transaction to its file.
    if (engine !== 'dqlite' || bytes === 0) return;
    const database = Math.ceil(bytes / MIB);
    const writes = `The ${operation} writes ${database} MiB in one transaction`;
    if (bytes > MAX_TRANSACTION_BYTES) {
      const reason =
        `${writes}, but a transaction can change at most ${MAX_TRANSACTION_BYTES / MIB} MiB. Nothing was changed. ` +
        'Load a few tables at a time with "microctl import --exclude"';
      throw new MicroclusterError('CONFLICT', { reason });
    }
    const size = await readDatabaseSize(sql, { signal, priority: true });
    const isMostlyNew = bytes > 2 * size.total;
    const advice = isMostlyNew
      ? ''
      : ', or use a new cluster. If rows were deleted, run "microctl database compact" first';
    const requireFree = (member: string, required: number, available: number): void => {
      if (required <= available) return;
      const [needed, reachable] = [Math.ceil(required / MIB), Math.floor(available / MIB)];
      const message =
        `${writes}, for which ${member} needs ${needed} MiB of free memory, but it has only ${reachable} MiB. ` +
        `Nothing was changed. Give the members more memory${advice}`;
      throw new MicroclusterError('MEMORY_FULL', { database, needed, reachable }, { message });
    };
    const members = await this.all(signal);
    for (const { name, role, storage } of members) {
      if (typeof storage === 'string' || !needsRoom(role, storage, members)) continue;
      requireFree(name, bytes * MEMORY_FACTORS.transaction, storage.memory_available);
    }
    const limits =
      operation === 'restore' ? await readMemoryUsage(sql, { signal, priority: true }) : undefined;
    if (limits === undefined) return;
    const { transaction: copies, schemaChange } = MEMORY_FACTORS;
    if (isMostlyNew) requireFree('each voter', bytes * schemaChange, limits.memory);
    requireFree('the smallest member', bytes * copies, limits.largestTransaction * copies);
  }
}
