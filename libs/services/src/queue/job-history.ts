/** Deletes the finished jobs beyond `keepCompleted`, `keepFailed` and the limit of canceled ones, except those that a member waits for. */
import { ClusterState } from '@microcluster/nest';
import { performance } from '@microcluster/nest/timers';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundLoops, type ServiceLoop } from '../common/background-loops.js';
import { contentionDelayMs } from '../common/contention.js';
import { checkedNow, ServiceDatabase } from '../common/service-database.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { QUEUE_SETTINGS, type QueueSettings } from './queue-options.js';
import { isBoundJobOf } from './stored-names.js';

/** How long {@link JobHistory.retain} lasts. It ends the protection if a member has crashed. */
export const RETENTION_MS = 600_000;
/** A pass reads the index entries of all kept jobs. The pause grows with their number, which keeps the load constant. */
const PAUSE_MS_PER_JOB = 0.01;
const MIN_PAUSE_MS = 100;
const MAX_DELETED = 5_000;
/** Applies without `keepFailed`. An application can cancel jobs at any rate, and none of them waits for a retry. */
const KEEP_CANCELED = 10_000;

const NOW = checkedNow('?1');

function oldest(condition: string): string {
  return `SELECT number, id FROM (
    SELECT number FROM cluster_jobs INDEXED BY cluster_jobs_history
      WHERE state = ?2 AND ${condition} AND finished_at IS NOT NULL
      ORDER BY finish_order DESC, finished_at DESC, number DESC LIMIT -1 OFFSET ?4) CROSS JOIN cluster_jobs USING (number)`;
}

function prune(jobs: string): string {
  return `DELETE FROM cluster_jobs WHERE number IN (SELECT number FROM (${jobs})
    WHERE NOT EXISTS (SELECT 1 FROM cluster_job_waiters WHERE job = id AND expires_at > ${NOW}) LIMIT ${MAX_DELETED})`;
}

/** Bound jobs have a separate history, so that the index yields the others without a sort. */
const PRUNE = prune(`${oldest('name = ?3')} UNION ALL ${oldest(isBoundJobOf('?3'))}`);
const PRUNE_CANCELED = prune(`SELECT number, id FROM cluster_jobs INDEXED BY cluster_jobs_canceled
  WHERE state = ?2 AND canceled IS NOT NULL AND (name = ?3 OR ${isBoundJobOf('?3')})
  ORDER BY number DESC LIMIT -1 OFFSET ?4`);

interface Pass {
  readonly name: string;
  readonly state: 'completed' | 'failed';
  readonly keep: number;
  readonly sql: string;
  readonly dueAt: number;
}

@Injectable()
export class JobHistory {
  private readonly passes = new Map<string, Pass>();
  private readonly loop: ServiceLoop;

  constructor(
    @Inject(QUEUE_SETTINGS) private readonly settings: QueueSettings,
    private readonly database: ServiceDatabase,
    private readonly cluster: ClusterState,
    runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    this.loop = loops.create(() => this.prune());
    runtime.register(({ closing }) => this.loop.run(closing));
  }

  pruneSoon(name: string, state: Pass['state']): void {
    const key = `${state} ${name}`;
    if (this.passes.has(key)) return;
    const limit = state === 'completed' ? this.settings.keepCompleted : this.settings.keepFailed;
    const [keep, sql] = limit === undefined ? [KEEP_CANCELED, PRUNE_CANCELED] : [limit, PRUNE];
    const pauseMs = Math.max(MIN_PAUSE_MS, keep * PAUSE_MS_PER_JOB);
    // Any member's pass also deletes the jobs of the others.
    const dueAt = performance.now() + pauseMs + contentionDelayMs(this.cluster, pauseMs);
    this.passes.set(key, { name, state, keep, sql, dueAt });
    this.loop.wake();
  }

  /** Keeps these jobs in the history for this member. */
  async retain(ids: readonly string[]): Promise<void> {
    await this.database.execute(
      `INSERT OR REPLACE INTO cluster_job_waiters (job, member, expires_at) SELECT value, ?2, ${NOW} + ?3 FROM json_each(?4)`,
      [this.database.latest, this.cluster.name, RETENTION_MS, JSON.stringify(ids)],
    );
  }

  async release(ids: readonly string[]): Promise<void> {
    await this.database.execute(
      'DELETE FROM cluster_job_waiters WHERE member = ? AND job IN (SELECT value FROM json_each(?))',
      [this.cluster.name, JSON.stringify(ids)],
    );
  }

  async releaseExpired(): Promise<void> {
    await this.database.execute(`DELETE FROM cluster_job_waiters WHERE expires_at <= ${NOW}`, [
      this.database.earliest,
    ]);
  }

  private async prune(): Promise<number> {
    const [next] = [...this.passes].toSorted(([, a], [, b]) => a.dueAt - b.dueAt);
    if (next === undefined) return Infinity;
    const [key, pass] = next;
    if (pass.dueAt > performance.now()) return pass.dueAt - performance.now();
    // Delete the entry first, so that a job that finishes during the statement causes a new pass.
    this.passes.delete(key);
    let isDone = false;
    try {
      const { affected } = await this.database.execute(pass.sql, [
        this.database.earliest,
        pass.state,
        pass.name,
        pass.keep,
      ]);
      isDone = affected < MAX_DELETED;
    } finally {
      if (!isDone) this.passes.set(key, { ...pass, dueAt: performance.now() });
    }
    return 0;
  }
}
