/** Compacts the database, and waits until the members have released their memory and disk space. */
import { fallbackBytes, oldestStoredIndex } from '@microcluster/dqlite/internal';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { Peers } from '../../cluster/peers/peers.js';
import { readDatabaseSize } from '../../database/engine/database-size.js';
import { exhaustedBelow } from '../../database/engine/decide-space.js';
import { libraryLabel } from '../../database/engine/library-label.js';
import { processMemory } from '../../database/engine/process-memory.js';
import { readSpace } from '../../database/engine/space-guard.js';
import { MicroclusterClientError } from '../../errors/client-error.js';
import { sameAddress } from '../../protocol/address.js';
import {
  memberStorageSchema,
  STORAGE_PATH,
  type MemberStorage,
} from '../../protocol/member-storage.js';
import { parseValue } from '../../protocol/parse-body.js';
import type { CompactionReply } from '../../protocol/schemas.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import { cannotCompact, requireCompactable, type CompactionMember } from './decide-compaction.js';

const REQUEST_TIMEOUT_MS = 5_000;
const POLL_INTERVAL_MS = 250;
/** How long the response waits for the members. A spare begins at its next heartbeat interval. */
const RELEASE_TIMEOUT_MS = 120_000;

export interface CompactionDeps {
  readonly args: Pick<ParsedDaemonArgs, 'minimumFreeBytes' | 'logger'>;
  readonly state: Pick<StateDirectory, 'databasePath'>;
  readonly identity: Pick<MemberIdentity, 'address'>;
  readonly trust: Pick<TrustStore, 'list'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
  readonly peers: Pick<Peers, 'with'>;
}

type Member = CompactionMember & { readonly address: string };

/**
 * Keeps no state. Each member releases its space when it applies the compaction, whatever happens to this call.
 *
 * @throws MicroclusterError `CANNOT_COMPACT` or `NO_ROOM_TO_COMPACT`, before anything has changed
 */
export async function compact(deps: CompactionDeps, signal: AbortSignal): Promise<CompactionReply> {
  const database = deps.runtime.opened;
  if (database.compact === undefined) {
    throw cannotCompact('this member uses the embedded engine; move it to dqlite first');
  }
  const members = await survey(deps, signal);
  const before = await readDatabaseSize(database.sql, { signal, priority: true });
  requireCompactable(before.total - before.free, members);
  const index = await database.compact(signal);
  const after = await readDatabaseSize(database.sql, { signal, priority: true });
  const timeout = timeLimit(RELEASE_TIMEOUT_MS);
  const released = await Promise.all(
    members.map((member) => hasReleased(deps, member, index, signal, timeout)),
  );
  const pending = members.filter((_, at) => !released[at]).map(({ name }) => name);
  const reply = { size_before: before.total, size_after: after.total, pending };
  deps.args.logger.log({ event: 'database-compacted', ...reply });
  return reply;
}

/** The response of this member at {@link STORAGE_PATH}. */
export async function localStorage({
  args,
  state,
  runtime,
}: CompactionDeps): Promise<MemberStorage> {
  const { name, library } = runtime.opened;
  const space = await readSpace(state.databasePath);
  const oldest = await oldestStoredIndex(state.databasePath);
  return {
    engine: library === undefined ? name : libraryLabel(library),
    can_compact: library?.managesSpace === true,
    disk_free: space.free + (await fallbackBytes(state.databasePath)),
    disk_minimum: exhaustedBelow(space, args.minimumFreeBytes),
    memory_available: (await processMemory(process.pid)).available,
    ...(oldest !== undefined && { oldest_index: oldest }),
  };
}

async function survey(deps: CompactionDeps, signal: AbortSignal): Promise<Member[]> {
  const database = deps.runtime.opened;
  const members = await Promise.all(
    (await database.members(signal)).map(async ({ address, role }) => ({
      name: deps.trust.list().find((it) => sameAddress(it.address, address))?.name ?? address,
      address,
      role,
      storage: await storageOf(deps, address, signal),
    })),
  );
  if (members.every(({ storage }) => storage !== 'unknown')) return members;
  const offline = new Set(
    (await database.unavailableMembers(signal)).map(({ address }) => address),
  );
  return members.map((member) =>
    member.storage === 'unknown' && offline.has(member.address)
      ? { ...member, storage: 'offline' }
      : member,
  );
}

async function storageOf(
  deps: CompactionDeps,
  address: string,
  signal: AbortSignal,
): Promise<CompactionMember['storage']> {
  if (sameAddress(address, deps.identity.address)) return localStorage(deps);
  try {
    const reply = await deps.peers.with(address, (client) =>
      client.request('GET', STORAGE_PATH, { signal, timeoutMs: REQUEST_TIMEOUT_MS }),
    );
    return parseValue(memberStorageSchema, reply, 'storage');
  } catch (error) {
    signal.throwIfAborted();
    const isUnknownRoute = error instanceof MicroclusterClientError && error.status === 404;
    return isUnknownRoute ? 'unsupported' : 'unknown';
  }
}

/** Waits until the member has no file from before the entry `index`. Gives up if it stops responding. */
async function hasReleased(
  deps: CompactionDeps,
  { address, storage: before }: Member,
  index: number,
  signal: AbortSignal,
  timeout: AbortSignal,
): Promise<boolean> {
  if (before === 'offline') return false;
  while (!timeout.aborted) {
    const storage = await storageOf(deps, address, signal);
    if (typeof storage === 'string') break;
    if ((storage.oldest_index ?? Infinity) > index) return true;
    await sleep(POLL_INTERVAL_MS, { signal });
  }
  return false;
}
