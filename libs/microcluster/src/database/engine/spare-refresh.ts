/**
 * Replaces a spare's copy of the database after a compaction. A former voter or stand-by keeps its copy, but receives no
 * entries, so it would never release that space.
 */
import type { DqliteApp, DqliteProcess, NodeInfo, SqlExecutor } from '@microcluster/dqlite';
import { oldestStoredIndex } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { sleep } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { EventLogger } from '../../errors/log-events.js';
import { executorOn } from '../sql/any-connection.js';
import { CompactionTable } from '../tables/compaction-table.js';

const STEP_TIMEOUT_MS = 30_000;
const RETRY_MS = 250;

export interface SpareRefreshDeps {
  readonly app: Pick<DqliteApp, 'id' | 'assign'>;
  readonly host: Pick<DqliteProcess, 'status'>;
  readonly sql: Pick<SqlExecutor, 'run'>;
  readonly directory: string;
  readonly logger: Pick<EventLogger, 'log' | 'warn'>;
}

/**
 * Tells the spares about the compaction at `index`. The leader may have no room for that write until it has released its
 * old files. A failure only leaves the spares pending, because the compaction itself is committed.
 */
export async function announceCompaction(
  { sql, logger }: Pick<SpareRefreshDeps, 'sql' | 'logger'>,
  index: number,
  signal: AbortSignal,
): Promise<void> {
  const timeout = timeLimit(STEP_TIMEOUT_MS);
  for (; ; await sleep(RETRY_MS, { signal })) {
    try {
      return await new CompactionTable(executorOn(sql, { signal })).write(index);
    } catch (error) {
      if (timeout.aborted) return logger.warn({ event: 'compaction-not-announced', error });
    }
  }
}

/**
 * The spare becomes a stand-by, and the leader demotes a surplus one once it has a snapshot. It must not delete its files
 * instead, because the leader may promote it at any moment, and relies on the entries that it has acknowledged.
 */
export class SpareRefresh {
  private running: Promise<void> | undefined;
  private readonly closing = new AbortController();

  constructor(private readonly deps: SpareRefreshDeps) {}

  /** Takes the next step in the background, because a role change waits for the round that calls this. */
  onRound(members: readonly NodeInfo[]): void {
    this.running ??= this.step(members)
      .catch((error: unknown) => {
        if (!this.closing.signal.aborted)
          this.deps.logger.warn({ event: 'spare-refresh-failed', error });
      })
      .finally(() => {
        this.running = undefined;
      });
  }

  async close(): Promise<void> {
    this.closing.abort();
    await this.running;
  }

  private async step(members: readonly NodeInfo[]): Promise<void> {
    const { app, host, sql, directory, logger } = this.deps;
    const role = members.find(({ id }) => id === app.id)?.role;
    if (host.status !== 'running' || role !== 'spare') return;
    const oldest = await oldestStoredIndex(directory);
    if (oldest === undefined) return;
    const signal = anySignal(this.closing.signal, timeLimit(STEP_TIMEOUT_MS));
    const compactions = new CompactionTable(
      executorOn(sql, { signal, internal: true, consistency: 'leader' }),
    );
    if (oldest > (await compactions.read())) return;
    logger.log({ event: 'spare-refreshing' });
    await app.assign(app.id, 'stand-by', signal);
  }
}
