/** Decides when to run a startup hook again that has failed because the database was full. */
import { rejectedGrowth } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { SqlExecutor } from '@microcluster/dqlite';
import { readDiskUsage, readMemoryUsage } from '../../database/engine/database-size.js';
import { causesOf } from '../../errors/causes.js';
import { isMicroclusterError } from '../../errors/microcluster-error.js';

const MIB = 2 ** 20;
/** Long enough for an operator to delete rows. */
const RETRY_MS = 10 * 60_000;

/**
 * Resolves when the voters have what the leader has asked for in `error`, and otherwise after `retryMs`. A delete does
 * not end the wait, because the operator may not have finished.
 *
 * @throws the reason of `stopped`
 */
export async function untilRetry(
  sql: Pick<SqlExecutor, 'run'>,
  error: unknown,
  stopped: AbortSignal,
  { intervalMs, retryMs = RETRY_MS }: { readonly intervalMs: number; readonly retryMs?: number },
): Promise<void> {
  const signal = anySignal(stopped, timeLimit(retryMs));
  const causes = [...causesOf(error)];
  const growth = causes.map(rejectedGrowth).find((it) => it !== undefined);
  const isMemory = causes.some((cause) => isMicroclusterError(cause, 'MEMORY_FULL'));
  const hasRoom = async (): Promise<boolean> => {
    await sleep(intervalMs, { signal });
    if (growth === undefined) return false;
    const options = { signal, internal: true };
    const available = isMemory
      ? (await readMemoryUsage(sql, options))?.memory
      : (await readDiskUsage(sql, options))?.available;
    // A new leader reports no limit until its followers have responded.
    return available !== undefined && available !== Infinity && available >= growth.needed * MIB;
  };
  // Without a leader, the next poll decides.
  while (!signal.aborted && !(await hasRoom().catch(() => false)));
  stopped.throwIfAborted();
}
