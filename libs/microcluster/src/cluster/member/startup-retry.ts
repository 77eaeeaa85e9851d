/**
 * Keeps the daemon running if a startup hook has failed because the database is full, and decides when to run the hook
 * again. After an immediate exit, the operator would have no member on which to delete rows.
 */
import { rejectedGrowth } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { SqlExecutor } from '@microcluster/dqlite';
import { readDiskUsage, readMemoryUsage } from '../../database/engine/database-size.js';
import { causesOf, errorMessage } from '../../errors/causes.js';
import { isDatabaseFullError } from '../../errors/database-full.js';
import type { EventLogger } from '../../errors/log-events.js';
import { isMicroclusterError, MicroclusterError } from '../../errors/microcluster-error.js';
import type { DaemonState } from './daemon-state.js';

const MIB = 2 ** 20;
/** Long enough for an operator to delete rows. */
const RETRY_MS = 10 * 60_000;

export interface StartupRetryDeps {
  readonly lifecycle: DaemonState;
  readonly logger: EventLogger;
  /** See {@link untilRetry}. */
  readonly untilRetry: (error: unknown, signal: AbortSignal) => Promise<void>;
}

export class StartupRetry {
  isScheduled = false;

  /** @param exit ends the process, because only a restart can run the hook again */
  constructor(
    private readonly deps: StartupRetryDeps,
    private readonly stopped: AbortSignal,
    private readonly exit: (failure: Error) => void,
  ) {}

  /** @returns whether a full database is the reason for `error`. Otherwise the caller must fail the start. */
  schedule(error: unknown): boolean {
    if (this.deps.lifecycle.name !== 'ready' || !isDatabaseFullError(error)) return false;
    this.isScheduled = true;
    const advice =
      `${errorMessage(error)}. The member keeps running, but does not serve the application. Delete rows with ` +
      '"microctl sql" or add resources, and then restart the daemon. After ten minutes, it exits for a retry';
    this.deps.logger.error({ event: 'start-database-full', error: advice });
    void this.exitWhenDue(error);
    return true;
  }

  cancel(): void {
    this.isScheduled = false;
  }

  private async exitWhenDue(failure: unknown): Promise<void> {
    try {
      await this.deps.untilRetry(failure, this.stopped);
    } catch {
      return; // The daemon has stopped.
    }
    const reason =
      'The daemon exits to run its startup hooks again, because the database may have room now';
    if (this.isScheduled) this.exit(new MicroclusterError('FAILED', { reason }));
  }
}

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
