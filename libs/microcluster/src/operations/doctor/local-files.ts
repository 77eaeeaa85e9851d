/** The facts for this member's report that come from files. A hung disk can delay all of them without limit. */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { isShortOfInodes } from '../../database/engine/decide-space.js';
import { MEMORY_FACTORS, usableMemory } from '../../database/engine/memory-model.js';
import { processMemory } from '../../database/engine/process-memory.js';
import { readSpace } from '../../database/engine/space-guard.js';
import { errorMessage } from '../../errors/causes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { findOnTmpfs } from '../../settings/tmpfs.js';
import { exposedKeys, recordReadableKeys } from '../../state/certificates/exposed-keys.js';
import { readLostMembers } from '../../state/lost-members.js';
import { causeOf } from '../../state/repair-cause.js';
import { ageOf, type RepairHistory } from '../../state/repair-history.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { MemberReport } from './report.js';

export interface LocalFilesDeps {
  readonly args: ParsedDaemonArgs;
  readonly state: StateDirectory;
  readonly trust: TrustStore;
  readonly runtime: MemberRuntime;
  readonly repairs: Pick<RepairHistory, 'read'>;
}

export interface LocalFiles {
  readonly resources: Pick<
    MemberReport,
    `disk_${'free' | 'total' | 'full' | 'lacks_inodes' | 'is_tmpfs'}` | 'memory' | 'memory_error'
  >;
  readonly exposedKeys: readonly { readonly name: string; readonly file: string }[];
  readonly lostMembers: readonly { name: string; address: string; fingerprint: string }[];
  readonly storage: MemberReport['storage'];
}

export const UNREAD_FILES: LocalFiles = {
  resources: { disk_free: 0, disk_total: 0 },
  exposedKeys: [],
  lostMembers: [],
  storage: {},
};

export async function readLocalFiles(deps: LocalFilesDeps): Promise<LocalFiles> {
  const { args, state } = deps;
  // Record readable keys now, or fixing a file's mode would hide the exposure from the doctor.
  await recordReadableKeys(state.path, args.logger);
  const { repairs, unrepaired } = await deps.repairs.read();
  const last = repairs.at(-1);
  return {
    resources: { ...(await disk(deps)), ...(await memory(deps)) },
    exposedKeys: await exposedKeys(state.path).catch(() => []),
    lostMembers: await lostMembers(deps),
    storage: {
      ...(unrepaired !== undefined && { unrepaired }),
      ...(last && {
        last_repair: {
          ...causeOf(last),
          seconds_ago: Math.floor(ageOf(last, currentDate()) / 1_000),
        },
      }),
    },
  };
}

/** Omits a member that has joined again with the same certificate. */
export async function lostMembers({
  state,
  trust,
}: LocalFilesDeps): Promise<LocalFiles['lostMembers']> {
  return (await readLostMembers(state.path))
    .filter(({ fingerprint }) => trust.byFingerprint(fingerprint) === undefined)
    .map(({ name, address, fingerprint }) => ({ name, address, fingerprint }));
}

async function memory({
  runtime,
}: LocalFilesDeps): Promise<Pick<MemberReport, 'memory' | 'memory_error'>> {
  const { processId } = runtime.isOpen ? runtime.opened : {};
  try {
    const { used, available, total } = await processMemory(process.pid);
    if (processId === undefined) return { memory: { used, available, total } };
    const database = await processMemory(processId);
    const limit = Math.floor(usableMemory(database) / MEMORY_FACTORS.database);
    return { memory: { used: used + database.used, available, total, database_limit: limit } };
  } catch (error) {
    return processId === undefined ? {} : { memory_error: errorMessage(error) };
  }
}

/** The database directory can be a mount point, and does not exist before initialization. */
async function disk({ args, state, runtime }: LocalFilesDeps): Promise<LocalFiles['resources']> {
  const read = await Promise.allSettled([state.path, state.databasePath].map(readSpace));
  const spaces = read.flatMap((space) => (space.status === 'fulfilled' ? [space.value] : []));
  const [{ free, size } = { free: 0, size: 0 }] = spaces.toSorted((a, b) => a.free - b.free);
  const isFull = runtime.isOpen && !runtime.opened.space.hasSpace;
  return {
    disk_free: free,
    disk_total: size,
    ...(isFull && { disk_full: true }),
    ...(spaces.some(isShortOfInodes) && { disk_lacks_inodes: true }),
    ...((await findOnTmpfs(state, args)) !== undefined && { disk_is_tmpfs: true }),
  };
}
