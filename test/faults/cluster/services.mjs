/** The part of the application under test that uses the schedule, the locks and the queue. */
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Body, Controller, Inject, Module, Post } from '@nestjs/common';
import { Cron, Interval } from '@nestjs/schedule';
import { DqliteDataSource } from '@microcluster/dqlite';
import { CoreApi, ServeUnix } from '@microcluster/nest';
import { ClusterLocksModule, Locks } from '@microcluster/services/locks';
import { ClusterQueueModule, JobHandler, JobQueue } from '@microcluster/services/queue';
import {
  ClusterSchedule,
  ClusterScheduleModule,
  OncePerCluster,
} from '@microcluster/services/schedule';

/** Shorter than most faults, so that other members take over while the holder still exists. */
const TTL_MS = 2_000;
const SHUTDOWN_GRACE_MS = 1_000;
/** Long enough to outlast the lease of a holder that has crashed. */
const LOCK_WAIT_MS = 2 * TTL_MS;
const QUEUE = 'work';

/**
 * Appends to a file outside the database and the state directory. The write is synchronous, so it survives SIGKILL.
 *
 * @param {import('../history/execution.js').ExecutionRecord} entry
 */
function record(entry) {
  const file = process.env['FAULT_EXECUTION_LOG'];
  if (file !== undefined) appendFileSync(file, `${JSON.stringify(entry)}\n`);
}

class ScheduledJobs {
  /** @param {import('@microcluster/services/schedule').ScheduledRun} run */
  async overlapping({ scheduledFor, signal }) {
    record({ kind: 'run-started', name: 'overlapping', scheduledFor: scheduledFor.getTime() });
    await sleep(700, undefined, { signal });
  }

  /** @param {import('@microcluster/services/schedule').ScheduledRun} run */
  async exclusive({ scheduledFor, signal }) {
    record({ kind: 'run-started', name: 'exclusive', scheduledFor: scheduledFor.getTime() });
    await sleep(1_500, undefined, { signal });
  }
}

class JobHandlers {
  /** @param {import('@microcluster/services/queue').Job<{job: number, workMs: number, failsOnce: boolean}>} attempt */
  async work({ data: { job, workMs, failsOnce }, attempt, signal }) {
    record({ kind: 'job-started', job, attempt });
    await sleep(workMs, undefined, { signal });
    if (failsOnce && attempt === 1) throw new Error('The first attempt fails on purpose');
    record({ kind: 'job-finished', job, attempt });
  }
}

class Rollback extends Error {}

export class ServicesController {
  /**
   * @param {DqliteDataSource} dataSource
   * @param {Locks} clusterLocks
   * @param {JobQueue} jobQueue
   * @param {ClusterSchedule} clusterSchedule
   */
  constructor(dataSource, clusterLocks, jobQueue, clusterSchedule) {
    this.dataSource = dataSource;
    this.clusterLocks = clusterLocks;
    this.jobQueue = jobQueue;
    this.clusterSchedule = clusterSchedule;
  }

  /** Pauses or resumes all scheduled jobs. @param {{paused: boolean}} call */
  async scheduling({ paused }) {
    for (const name of ['overlapping', 'exclusive']) {
      await (paused ? this.clusterSchedule.pause(name) : this.clusterSchedule.resume(name));
    }
    return null;
  }

  /** @param {import('../checkers/schedule.js').ScheduleCall} call */
  async schedule({ name }) {
    const runs = await this.clusterSchedule.runs(name);
    return runs
      .filter(({ outcome }) => outcome === 'interrupted')
      .map(({ scheduledFor }) => scheduledFor.getTime());
  }

  /** @param {import('../checkers/locks.js').LocksCall & {pauseMs: number}} call */
  async locks(call) {
    if (call.kind === 'read') {
      return this.linearizable(() =>
        this.dataSource.query(
          'SELECT "lock", "holder", "token", "step", "value" FROM "lock_steps" ORDER BY "position"',
        ),
      );
    }
    await this.clusterLocks.withLock(call.lock, { waitMs: LOCK_WAIT_MS }, (held) =>
      this.increment(call, held),
    );
    return null;
  }

  /**
   * Reads a counter in one transaction and writes it in another, so only the lock prevents a lost update. It ignores
   * the lock's signal on purpose: `assertHeld()` alone must stop a former holder.
   *
   * @param {{lock: string, holder: number, pauseMs: number}} call
   * @param {import('@microcluster/services/locks').HeldLock} held
   */
  async increment({ lock, holder, pauseMs }, held) {
    /** @type {(step: 'read' | 'write', work: () => Promise<number>) => Promise<number>} */
    const commit = (step, work) =>
      this.dataSource.retryableTransaction(async () => {
        await held.assertHeld();
        const value = await work();
        await this.dataSource.query('INSERT INTO "lock_steps" VALUES (NULL, ?, ?, ?, ?, ?)', [
          lock,
          holder,
          held.fencingToken,
          step,
          value,
        ]);
        return value;
      });
    const seen = await commit('read', async () => {
      const rows = await this.dataSource.query('SELECT "value" FROM "counters" WHERE "lock" = ?', [
        lock,
      ]);
      return rows[0]?.value ?? 0;
    });
    await sleep(pauseMs);
    await commit('write', async () => {
      await this.dataSource.query('REPLACE INTO "counters" VALUES (?, ?)', [lock, seen + 1]);
      return seen + 1;
    });
  }

  /** @param {import('../checkers/queue.js').QueueCall & {delayMs: number, workMs: number, failsOnce: boolean}} call */
  async queue(call) {
    if (call.kind === 'count') {
      const summaries = await this.linearizable(() => this.jobQueue.summaries());
      return summaries.reduce((sum, it) => sum + it.delayed + it.waiting + it.active, 0);
    }
    const { job, transaction, delayMs, workMs, failsOnce } = call;
    const add = () => this.jobQueue.add(QUEUE, { job, workMs, failsOnce }, { delayMs });
    if (transaction === 'none') {
      await add();
      return null;
    }
    try {
      await this.dataSource.transaction(async () => {
        await add();
        if (transaction === 'rollback') throw new Rollback();
      });
    } catch (error) {
      if (!(error instanceof Rollback)) throw error;
    }
    return null;
  }

  /**
   * @template T
   * @param {() => Promise<T>} read
   * @returns {Promise<T>}
   */
  linearizable(read) {
    return this.dataSource.withOptions({ consistency: 'linearizable' }, read);
  }
}

/**
 * Applies method decorators without a compiler.
 *
 * @param {Function} type
 * @param {string} name
 * @param {...MethodDecorator} decorators
 */
function decorate({ prototype }, name, ...decorators) {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, name);
  for (const decorator of decorators) decorator(prototype, name, descriptor);
}

decorate(ScheduledJobs, 'overlapping', Interval('overlapping', 500), OncePerCluster());
decorate(
  ScheduledJobs,
  'exclusive',
  Cron('*/2 * * * * *'),
  OncePerCluster({ name: 'exclusive', overlap: false }),
);
// No job runs out of attempts, so each accepted job must finish.
decorate(
  JobHandlers,
  'work',
  JobHandler(QUEUE, { concurrency: 8, attempts: 1_000, backoffMs: 50, maxBackoffMs: 500 }),
);

for (const [index, type] of [DqliteDataSource, Locks, JobQueue, ClusterSchedule].entries()) {
  Inject(type)(ServicesController, undefined, index);
}
for (const name of ['scheduling', 'schedule', 'locks', 'queue']) {
  Body()(ServicesController.prototype, name, 0);
  decorate(ServicesController, name, Post(name));
}
Controller('1.0/workload')(ServicesController);
CoreApi()(ServicesController);
ServeUnix()(ServicesController);

export class ServicesModule {}
Module({
  imports: [
    ClusterScheduleModule.forRoot({ leaseTtlMs: TTL_MS, shutdownGraceMs: SHUTDOWN_GRACE_MS }),
    ClusterLocksModule.forRoot({ ttlMs: TTL_MS, shutdownGraceMs: SHUTDOWN_GRACE_MS }),
    ClusterQueueModule.forRoot({ leaseTtlMs: TTL_MS, shutdownGraceMs: SHUTDOWN_GRACE_MS }),
  ],
  controllers: [ServicesController],
  providers: [JobHandlers, ScheduledJobs],
})(ServicesModule);
