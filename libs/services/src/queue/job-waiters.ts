/** Waits for jobs to finish. All calls on a member share one loop, which outlasts failovers and outages. */
import { performance } from '@microcluster/nest/timers';
import { Injectable } from '@nestjs/common';
import {
  allOrFirstError,
  BackgroundLoops,
  POLL_INTERVAL_MS,
  type ServiceLoop,
} from '../common/background-loops.js';
import { shuttingDown } from '../common/service-database.js';
import { ServiceRuntime } from '../common/service-runtime.js';
import { forwardAbort, pause } from '../common/signals.js';
import { JobHistory, RETENTION_MS } from './job-history.js';
import type { JobDetails } from './job-info.js';
import { JobTable } from './job-table.js';
import { QueueNotices } from './queue-notices.js';

const STARTUP_POLL_MS = 250;

type Listener = (job: JobDetails | undefined) => void;

@Injectable()
export class JobWaiters {
  private readonly listeners = new Map<string, Set<Listener>>();
  /** The jobs that the history keeps for this member. */
  private readonly retained = new Set<string>();
  /** The jobs that may have ended since they were last read. */
  private readonly unread = new Set<string>();
  private readonly loop: ServiceLoop;
  private readAllAt = 0;
  private retainAllAt = 0;

  constructor(
    private readonly table: JobTable,
    private readonly history: JobHistory,
    private readonly runtime: ServiceRuntime,
    notices: QueueNotices,
    loops: BackgroundLoops,
  ) {
    this.loop = loops.create(() => this.step());
    runtime.register(({ stopping }) => this.loop.run(stopping));
    notices.onEnded((ids) => this.readSoon(ids ?? this.listeners.keys()));
  }

  /** @returns the finished job, or `undefined` if it does not exist */
  async wait(id: string, signal: AbortSignal | undefined): Promise<JobDetails | undefined> {
    // Before the loop starts, only the caller's lifecycle hook can reach the database.
    for (; !this.runtime.isOpen; await pause(STARTUP_POLL_MS, signal)) {
      signal?.throwIfAborted();
      const ended = await this.table.ended([id]);
      if (ended.has(id)) return ended.get(id);
    }
    const { session } = this.runtime;
    if (session === undefined) throw shuttingDown();
    const listeners = this.listeners.get(id) ?? new Set();
    let cleanUp: (() => void) | undefined;
    return new Promise<JobDetails | undefined>((resolve, reject) => {
      const unlink = forwardAbort({ abort: reject }, signal, session.stopping);
      this.listeners.set(id, listeners.add(resolve));
      this.readSoon([id]);
      cleanUp = () => {
        unlink();
        listeners.delete(resolve);
        if (listeners.size === 0) this.listeners.delete(id);
        this.loop.wake();
      };
    }).finally(() => cleanUp?.());
  }

  private readSoon(ids: Iterable<string>): void {
    for (const id of ids) if (this.listeners.has(id)) this.unread.add(id);
    if (this.unread.size > 0) this.loop.wake();
  }

  private async step(): Promise<number> {
    const readsAll = performance.now() >= this.readAllAt;
    const readAllAt = readsAll ? performance.now() + POLL_INTERVAL_MS : this.readAllAt;
    const ids = [...(readsAll ? this.listeners.keys() : this.unread)];
    // A caller that arrives during the read may have retried the job, so it needs a read of its own.
    const callers = new Map(ids.map((id) => [id, [...(this.listeners.get(id) ?? [])]]));
    this.unread.clear();
    // If this step fails, the next one reads all jobs.
    this.readAllAt = 0;
    // The commit comes first. It also proves that the leader is current, so a job that is missing does not exist.
    await this.updateRetained();
    for (const [id, job] of ids.length > 0 ? await this.table.ended(ids) : []) {
      for (const listener of callers.get(id) ?? []) listener(job);
      if (job !== undefined)
        this.history.pruneSoon(job.name, job.state === 'completed' ? 'completed' : 'failed');
    }
    this.readAllAt = readAllAt;
    return this.listeners.size === 0 ? Infinity : readAllAt - performance.now();
  }

  private async updateRetained(): Promise<void> {
    const renewsAll = this.listeners.size > 0 && performance.now() >= this.retainAllAt;
    const added = [...this.listeners.keys()].filter((id) => renewsAll || !this.retained.has(id));
    const removed = [...this.retained].filter((id) => !this.listeners.has(id));
    for (const id of removed) this.retained.delete(id);
    await allOrFirstError([
      added.length > 0 && this.history.retain(added),
      removed.length > 0 && this.history.release(removed),
      renewsAll && this.history.releaseExpired(),
    ]);
    for (const id of added) this.retained.add(id);
    if (renewsAll) this.retainAllAt = performance.now() + RETENTION_MS / 2;
  }
}
