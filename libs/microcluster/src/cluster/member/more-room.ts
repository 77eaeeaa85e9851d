/** Notices when the shortage that has failed a startup hook ends, for example because another program has exited. */
import { rejectedGrowth } from '@microcluster/dqlite/internal';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { readDiskUsage, readMemoryUsage } from '../../database/engine/database-size.js';
import { causesOf } from '../../errors/causes.js';
import { isMicroclusterError } from '../../errors/microcluster-error.js';
import type { MemberRuntime } from './member-runtime.js';

const MIB = 2 ** 20;

/**
 * Resolves when the voters have what the leader has asked for in `error`, or when this member's own guard no longer
 * rejects writes. It does not resolve for a transaction that is too large by itself.
 *
 * @throws the reason of `signal`
 */
export async function untilMoreRoom(
  { opened }: Pick<MemberRuntime, 'opened'>,
  error: unknown,
  intervalMs: number,
  signal: AbortSignal,
): Promise<void> {
  const { sql, space, capacity, memory } = opened;
  const causes = [...causesOf(error)];
  const growth = causes.map(rejectedGrowth).find((it) => it !== undefined);
  const isMemory = causes.some((cause) => isMicroclusterError(cause, 'MEMORY_FULL'));
  const isGuarded = (): boolean =>
    isMemory ? memory?.isMemoryLow === true : !space.hasSpace || capacity?.isFull === true;
  const wasGuarded = isGuarded();
  const hasRoom = async (): Promise<boolean> => {
    if (growth === undefined) return wasGuarded && !isGuarded();
    const options = { signal, internal: true };
    const available = isMemory
      ? (await readMemoryUsage(sql, options))?.memory
      : (await readDiskUsage(sql, options))?.available;
    // A new leader reports no limit until its followers have responded.
    return available !== undefined && available !== Infinity && available >= growth.needed * MIB;
  };
  do {
    await sleep(intervalMs, { signal });
    // Without a leader, the next poll decides.
  } while (!(await hasRoom().catch(() => false)));
}
