/** The part of the application under test that uses the schedule, the locks and the queue. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Body, Controller, Inject, Module, Post } from '@nestjs/common';
import { Cron, Interval } from '@nestjs/schedule';
import { DqliteDataSource } from '@microcluster/dqlite';
import { CoreApi, ServeUnix } from '@microcluster/nest';
import { ClusterLocksModule, Locks } from '@microcluster/services/locks';
import { ClusterQueueModule } from '@microcluster/services/queue';
import {
  ClusterSchedule,
  ClusterScheduleModule,
  OncePerCluster,
} from '@microcluster/services/schedule';
import { decorate, record, SLOWDOWN } from './common.mjs';
import { QueueCalls } from './queue.mjs';

/** Shorter than most faults, so that other members take over while the holder still exists. */
const TTL_MS = 2_000;
const SHUTDOWN_GRACE_MS = 1_000;
/** Long enough to outlast the lease of a holder that has crashed. */
const LOCK_WAIT_MS = 2 * TTL_MS;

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

export class ServicesController {
  /**
   * @param {DqliteDataSource} dataSource
   * @param {Locks} clusterLocks
   * @param {QueueCalls} queueCalls
   * @param {ClusterSchedule} clusterSchedule
   */
  constructor(dataSource, clusterLocks, queueCalls, clusterSchedule) {
    this.dataSource = dataSource;
    this.clusterLocks = clusterLocks;
    this.queueCalls = queueCalls;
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

  /** @param {import('../history/queue.js').QueueCall} call */
  queue(call) {
    return this.queueCalls[call.kind](call);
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

decorate(ScheduledJobs, 'overlapping', Interval('overlapping', 500 * SLOWDOWN), OncePerCluster());
decorate(
  ScheduledJobs,
  'exclusive',
  Cron(`*/${2 * SLOWDOWN} * * * * *`),
  OncePerCluster({ name: 'exclusive', overlap: false }),
);

for (const [index, type] of [DqliteDataSource, Locks, QueueCalls, ClusterSchedule].entries()) {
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
    // The history is short, so that it can drop a job before a failover ends.
    ClusterQueueModule.forRoot({
      keepCompleted: 20,
      leaseTtlMs: TTL_MS,
      shutdownGraceMs: SHUTDOWN_GRACE_MS,
    }),
  ],
  controllers: [ServicesController],
  providers: [QueueCalls, ScheduledJobs],
})(ServicesModule);
