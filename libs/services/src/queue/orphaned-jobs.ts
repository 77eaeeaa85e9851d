/**
 * Fails the jobs of removed members. It searches the jobs instead of reacting to the removal, because any release can
 * remove a member, and a restore can bring its jobs back.
 */
import { ClusterEvents, ClusterState } from '@microcluster/nest';
import { Injectable, Logger } from '@nestjs/common';
import { BackgroundLoops, POLL_INTERVAL_MS } from '../common/background-loops.js';
import { contentionDelayMs } from '../common/contention.js';
import { checkedNow, ServiceDatabase } from '../common/service-database.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { memberRemoved } from './job-handler.js';
import { JobHistory } from './job-history.js';
import { storedStates } from './job-info.js';
import { BATCH_SIZE, nextFinishOrder, UNIQUE_KEY } from './job-schema.js';
import { isOrphaned, OBSOLETE_IDENTITIES } from './member-identities.js';
import { jobs } from './queue-findings.js';
import { QueueNotices } from './queue-notices.js';
import { parseStoredName, storedNames } from './stored-names.js';

/** An active job fails only when its lease ends, because its handler may still be running. */
const STATES = `'${JSON.stringify(['delayed', ...storedStates('waiting')])}'`;

const FIND = `SELECT EXISTS (SELECT 1 FROM ${OBSOLETE_IDENTITIES}) AS hasObsolete,
  (SELECT found.name FROM (${storedNames(STATES)}) AS found WHERE ${isOrphaned('found.name')}) AS orphaned`;

const FAIL = `UPDATE cluster_jobs AS job
  SET state = 'failed', error = ?2, stack = NULL, unique_key = ${UNIQUE_KEY}, next_key = NULL,
      finished_at = ${checkedNow('?3')}, finish_order = ${nextFinishOrder(`'failed'`)}
  WHERE ${isOrphaned('?1')} AND number IN (SELECT number FROM cluster_jobs INDEXED BY cluster_jobs_state
    WHERE state IN (SELECT value FROM json_each(${STATES})) AND name = ?1 LIMIT ${BATCH_SIZE})`;

/** About how long the search takes. */
const SEARCH_MS = 10;

@Injectable()
export class OrphanedJobs {
  private readonly logger = new Logger('ClusterQueue');

  constructor(
    private readonly database: ServiceDatabase,
    private readonly history: JobHistory,
    private readonly notices: QueueNotices,
    private readonly cluster: ClusterState,
    events: ClusterEvents,
    runtime: ServiceRuntime,
    loops: BackgroundLoops,
  ) {
    const loop = loops.create(() => this.step());
    runtime.register(({ stopping }) => loop.run(stopping));
    events.on('member-left', () => loop.wakeAfter(contentionDelayMs(cluster, SEARCH_MS)));
  }

  private async step(): Promise<number> {
    const [found] = await this.database.query<{ hasObsolete: 0 | 1; orphaned: string | null }>(
      FIND,
    );
    if (found?.hasObsolete) await this.database.execute(`DELETE FROM ${OBSOLETE_IDENTITIES}`);
    // One member's search covers all jobs, so the members of a large cluster search less often.
    if (!found?.orphaned)
      return POLL_INTERVAL_MS + contentionDelayMs(this.cluster, POLL_INTERVAL_MS);
    await this.fail(found.orphaned);
    return 0;
  }

  /** Fails one batch. */
  private async fail(storedName: string): Promise<void> {
    const { name, member = '' } = parseStoredName(storedName);
    const error = memberRemoved(member);
    const { affected } = await this.database.once(() =>
      this.database.execute(FAIL, [storedName, error, this.database.latest]),
    );
    if (affected === 0) return;
    this.logger.error(`${jobs(affected)} of the queue "${name}" failed: ${error}`);
    this.history.pruneSoon(name, 'failed');
    this.notices.announceEnded();
  }
}
