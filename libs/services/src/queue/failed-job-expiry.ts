/** Deletes failed jobs after 30 days, unless the application has set `keepFailed`. See "History" in DESIGN.md. */
import { ClusterState } from '@microcluster/nest';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundLoops } from '../common/background-loops.js';
import { contentionDelayMs } from '../common/contention.js';
import { checkedNow, ServiceDatabase } from '../common/service-database.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { BATCH_SIZE, KEPT_SINCE } from './job-schema.js';
import { QUEUE_SETTINGS, type QueueSettings } from './queue-options.js';

const KEEP_MS = 30 * 24 * 3_600_000;
const INTERVAL_MS = 60_000;
/** A running cluster with a steady clock finds every job within this time of its expiry. */
const TOLERANCE_MS = 10 * INTERVAL_MS;

const NOW = checkedNow('?1');

function failedJobs(condition: string): string {
  return `SELECT number FROM cluster_jobs INDEXED BY cluster_jobs_failed WHERE state = 'failed' AND ${KEPT_SINCE} ${condition}`;
}

const EXPIRED = failedJobs(`BETWEEN ${NOW} - ${KEEP_MS + TOLERANCE_MS} AND ${NOW} - ${KEEP_MS}`);
/** The clock has skipped the expiry of these jobs, or has gone back since they failed. Their age is unknown. */
const UNDATED = `${failedJobs(`< ${NOW} - ${KEEP_MS + TOLERANCE_MS}`)} UNION ALL ${failedJobs(`> ${NOW} + ${TOLERANCE_MS}`)}`;

const FIND = `SELECT EXISTS (${EXPIRED}) AS hasExpired, EXISTS (${UNDATED}) AS hasUndated`;
const DELETE = `DELETE FROM cluster_jobs WHERE number IN (${EXPIRED} LIMIT ${BATCH_SIZE})`;
const KEEP_AGAIN = `UPDATE cluster_jobs SET kept_since = ${NOW} WHERE number IN (${UNDATED} LIMIT ${BATCH_SIZE})`;

@Injectable()
export class FailedJobExpiry {
  constructor(
    @Inject(QUEUE_SETTINGS) { keepFailed }: QueueSettings,
    private readonly database: ServiceDatabase,
    private readonly cluster: ClusterState,
    runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    if (keepFailed !== undefined) return;
    runtime.register(({ stopping }) => loops.create(() => this.step()).run(stopping));
  }

  /** Handles one batch. @returns when to call it again, in milliseconds */
  async step(): Promise<number> {
    const now = [this.database.earliest];
    const [found] = await this.database.query<Record<'hasExpired' | 'hasUndated', 0 | 1>>(
      FIND,
      now,
    );
    if (found?.hasExpired) await this.database.execute(DELETE, now);
    else if (found?.hasUndated) await this.database.execute(KEEP_AGAIN, now);
    // One member's search covers all jobs, so the members of a large cluster search less often.
    else return INTERVAL_MS + contentionDelayMs(this.cluster, INTERVAL_MS);
    return 0;
  }
}
