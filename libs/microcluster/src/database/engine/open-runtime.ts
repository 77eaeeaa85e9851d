/** Chooses a member's engine. The choice is explicit, is recorded at bootstrap, and never changes silently. */
import { dirname } from 'node:path';
import { limitPreallocation } from '@microcluster/dqlite/internal/file-system';
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { EngineName } from '../../settings/daemon-settings.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { BackupSpace } from './backup-space.js';
import type { DiskSpace } from './decide-space.js';
import { openDqlite, type OnRound } from './dqlite-runtime.js';
import type { DatabaseRuntime, OpenOptions } from './database-runtime.js';
import { isMoveCommitted, moveToDqlite, ORIGINAL_FILE } from './move-to-dqlite.js';
import { engineFile } from './recorded-engine.js';
import { SpaceGuard } from './space-guard.js';
import { openSqlite } from './sqlite-runtime.js';

/**
 * Opens the configured engine. The default is the directory's recorded engine, or else dqlite. If dqlite is configured
 * for a member on the embedded engine, its data is moved to dqlite first.
 *
 * @throws MicroclusterError `ENGINE_MISMATCH` if the configured engine differs from the recorded one
 */
export function openRuntime(
  args: ParsedDaemonArgs,
  options: OpenOptions,
  onRound: OnRound,
): Promise<DatabaseRuntime> {
  // Use the root context, because the runtime and its heartbeats outlive the bootstrap or join request that opens it.
  return inRootContext(() => open(args, options, onRound));
}

async function open(
  args: ParsedDaemonArgs,
  options: OpenOptions,
  onRound: OnRound,
): Promise<DatabaseRuntime> {
  const recorded = await resolveEngine(args, options);
  const name = args.engine ?? recorded ?? 'dqlite';
  if (recorded !== undefined && recorded !== name) {
    throw new MicroclusterError('ENGINE_MISMATCH', {
      directory: options.directory,
      recorded,
      wanted: name,
    });
  }
  if (recorded === undefined) {
    // Record the engine before it writes any data. Otherwise a crash could leave embedded data that is taken for
    // dqlite's.
    await engineFile.write(options.directory, name);
  }
  // The guard would also count what XFS reserves for the temporary files in the state directory.
  for (const folder of [dirname(options.directory), options.directory]) limitPreallocation(folder);
  const { minimumFreeBytes, logger } = args;
  const { directory } = options;
  const backups = new BackupSpace({ directory, minimumFreeBytes, logger });
  await backups.open();
  const reclaim = (space: DiskSpace): Promise<number> => backups.reclaim(space);
  const guard = new SpaceGuard({ directory, minimumFreeBytes, logger, reclaim });
  try {
    const runtime =
      name === 'dqlite'
        ? await openDqlite(args, options, onRound, guard)
        : openSqlite(args, options, onRound, guard);
    backups.leaveRoomFor(runtime.capacity);
    return Object.assign(runtime, { backupSpace: backups });
  } catch (error) {
    await guard.close();
    // If the disk is full, report that as the reason why the node did not start.
    guard.requireSpace(error);
    throw error;
  }
}

/** Returns the recorded engine, after completing a move to dqlite that is configured or was already committed. */
async function resolveEngine(
  { engine, logger }: ParsedDaemonArgs,
  options: OpenOptions,
): Promise<EngineName | undefined> {
  const { directory } = options;
  const recorded = await engineFile.read(directory);
  if (recorded !== 'sqlite' || options.plan.kind !== 'restart') return recorded;
  if (engine !== 'dqlite' && !(await isMoveCommitted(directory))) return recorded;
  logger.log({ event: 'moving-to-dqlite', directory });
  await moveToDqlite(options);
  logger.log({ event: 'moved-to-dqlite', originalKeptAs: ORIGINAL_FILE });
  return 'dqlite';
}

/**
 * Checks that this member can have peers. Call it before contacting any of them.
 *
 * @throws MicroclusterError `ENGINE_CANNOT_JOIN` if the member uses the embedded engine
 */
export async function requireReplication(
  args: Pick<ParsedDaemonArgs, 'engine'>,
  directory: string,
): Promise<void> {
  if ((args.engine ?? (await engineFile.read(directory))) === 'sqlite') {
    throw new MicroclusterError('ENGINE_CANNOT_JOIN', {});
  }
}
