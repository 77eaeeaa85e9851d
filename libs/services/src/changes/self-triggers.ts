/** Slows down a row whose runs keep changing it. See DESIGN.md. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { DATABASE_EPOCH_SQL, LocalWrites } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { checkedNow, ServiceDatabase } from '../common/service-database.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { aborted, withTimeout } from '../common/signals.js';
import { retryDelayMs } from '../queue/job-handler.js';
import { nextKey } from '../queue/job-schema.js';
import type { Position } from './change-log.js';
import { BACKOFF } from './decorators.js';
import { ReconcilerJobs, uniqueKeyOf, type KeyData, type Reconciler } from './reconciler-jobs.js';
import { LOG } from './triggers.js';

/** This many runs in a row may change their row without a delay, because a handler can advance through several states. */
export const UNDELAYED_REPEATS = 10;

/** How long a finished run waits for the jobs of its own change. */
const CATCH_UP_TIMEOUT_MS = 10_000;

const IS_CHANGED = `SELECT ${DATABASE_EPOCH_SQL} AS epoch, (SELECT max(revision) FROM ${LOG}) AS revision,
  EXISTS (SELECT 1 FROM ${LOG} WHERE revision > ? AND source = ? AND row_key = ?) AS isChanged`;
/** The next change of the row replaces both the count and the delay. */
const DELAY_SUCCESSOR = `UPDATE cluster_jobs
  SET data = json_set(data, '$.repeats', ?4), run_at = iif(?5 = 0, run_at, ${checkedNow('?1')} + ?5),
      delayed_at = iif(?5 = 0, delayed_at, ${checkedNow('?1')})
  WHERE next_key = ${nextKey('?2', '?3')}`;

@Injectable()
export class SelfTriggers {
  private readonly runs = new AsyncLocalStorage<{ hasWritten: boolean }>();
  /** The log's head at the last check. It keeps the next check short if jobs have waited long. */
  private revision = 0;

  constructor(
    private readonly database: ServiceDatabase,
    private readonly jobs: ReconcilerJobs,
    writes: LocalWrites,
    runtime: ServiceRuntime,
  ) {
    runtime.register(async ({ closing }) => {
      const unsubscribe = writes.onWrite(() => {
        const run = this.runs.getStore();
        if (run !== undefined) run.hasWritten = true;
      });
      await aborted(closing);
      unsubscribe();
    });
  }

  /** Calls `reconcile`, and then counts and delays the row's next run if this one may have caused it. */
  async observe(
    reconciler: Reconciler,
    data: KeyData,
    reconcile: () => Promise<unknown>,
  ): Promise<void> {
    const run = { hasWritten: false };
    const after = Math.max(this.revision, data.revision ?? 0);
    try {
      await this.runs.run(run, reconcile);
    } finally {
      // A failed check only restarts the count, and must not fail the run.
      if (run.hasWritten)
        await this.database
          .bounded(() => this.check(reconciler, data, after))
          .catch(() => undefined);
    }
  }

  private async check(
    reconciler: Reconciler,
    { key, repeats = 0 }: KeyData,
    after: number,
  ): Promise<void> {
    const [head] = await this.database.query<Position & { isChanged: 0 | 1 }>(IS_CHANGED, [
      after,
      reconciler.table.source,
      key,
    ]);
    this.revision = head?.revision ?? 0;
    if (!head?.isChanged) return;
    // Add the jobs of all the table's reconcilers during this run, so that its change ends none of their delays.
    await withTimeout(CATCH_UP_TIMEOUT_MS, [], (deadline) =>
      Promise.all(
        reconciler.group.map((it) => this.jobs.catchUp({ ...reconciler, ...it }, head, deadline)),
      ),
    );
    const excess = repeats + 1 - UNDELAYED_REPEATS;
    await this.database.execute(DELAY_SUCCESSOR, [
      this.database.latest,
      reconciler.name,
      uniqueKeyOf(key),
      repeats + 1,
      excess > 0 ? retryDelayMs(BACKOFF, excess, Math.random()) : 0,
    ]);
  }
}
