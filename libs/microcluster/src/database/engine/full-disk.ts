/**
 * Stops the node before a write can fail on a full disk. Low space has already made it unfit to lead. If it still leads,
 * it hands over to the best other voter, like any node that stops.
 *
 * After a failed write, a libdqlite follower continues with the next entry that fits. Its log then has a gap, and after
 * a restart it mistakes later entries for the missing ones. A stopped node merely lags behind.
 */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { DqliteApp, DqliteProcess } from '@microcluster/dqlite';
import { deletePartialSnapshot } from '@microcluster/dqlite/internal';
import type { EventLogger } from '../../errors/log-events.js';
import type { SpaceGuard } from './space-guard.js';

export interface FullDiskDeps {
  /** The database directory. */
  readonly directory: string;
  readonly app: Pick<DqliteApp, 'id' | 'leader' | 'members' | 'transfer'>;
  readonly host: Pick<DqliteProcess, 'suspend' | 'resume'>;
  readonly guard: Pick<SpaceGuard, 'on'>;
  readonly logger: Pick<EventLogger, 'log' | 'warn' | 'error'>;
  /** Timeout of a leadership transfer. */
  readonly handoverMs: number;
}

/**
 * Reacts to the guard's events until the guard is closed. A leader that is the only voter keeps running: it rolls back
 * a write that fails, and no other member could serve reads.
 */
export function handleFullDisk(deps: FullDiskDeps): { isSuspended(): boolean } {
  const { guard, host, logger } = deps;
  let isExhausted = false;
  let isSuspended = false;
  let running: Promise<void> | undefined;
  const stopFollowing = async (): Promise<void> => {
    const isLeading = await handOverLeadership(deps);
    // Check again, because space may have been freed during the transfer.
    if (isLeading || !isExhausted) return;
    isSuspended = true;
    host.suspend();
    logger.error({ event: 'database-suspended-on-full-disk' });
    // If that fails, the node's next start deletes the file.
    deletePartialSnapshot(deps.directory).catch(() => undefined);
  };
  guard.on('exhausted', () => {
    isExhausted = true;
    if (isSuspended) return;
    running ??= stopFollowing().finally(() => {
      running = undefined;
    });
  });
  guard.on('regained', () => {
    isExhausted = false;
    if (!isSuspended) return;
    isSuspended = false;
    host.resume();
    logger.log({ event: 'database-resumed-on-free-disk' });
  });
  return { isSuspended: () => isSuspended };
}

/** @returns whether this node is still the leader. Never rejects. */
async function handOverLeadership({ app, logger, handoverMs }: FullDiskDeps): Promise<boolean> {
  const timeout = timeLimit(handoverMs);
  try {
    if ((await app.leader(timeout))?.id !== app.id) return false;
    const others = (await app.members(timeout)).filter(({ id }) => id !== app.id);
    if (!others.some(({ role }) => role === 'voter')) return true;
    await app.transfer(undefined, timeout);
    return false;
  } catch (error) {
    logger.warn({ event: 'leadership-kept-on-full-disk', error });
    return true;
  }
}
