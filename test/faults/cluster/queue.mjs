/** The queue's handlers, and a method for each kind of call in `../history/queue.ts`. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Inject } from '@nestjs/common';
import { DqliteDataSource } from '@microcluster/dqlite';
import { ClusterState } from '@microcluster/nest';
import { isServiceError, JobFailedError, JobHandler, JobQueue } from '@microcluster/services/queue';
import { decorate, record } from './common.mjs';

/** Two names share the concurrency keys. */
const [WORK, BATCHED, ENDLESS] = ['work', 'batched', 'endless'];
/** It has no handler, so its jobs stay. */
const MARKER = { name: 'marker' };
const MAX_TIMER_MS = 2 ** 31 - 1;

const INSERT_STEP = `INSERT INTO "job_steps" VALUES (NULL, ?1, ?2, ?3, ?4,
  (SELECT created_at FROM cluster_jobs WHERE id = ?4),
  (SELECT count(*) FROM cluster_jobs WHERE state = 'waiting' AND name = '${MARKER.name}'))`;

class Rollback extends Error {}

export class QueueCalls {
  /**
   * @param {DqliteDataSource} dataSource
   * @param {JobQueue} queue
   * @param {ClusterState} cluster
   */
  constructor(dataSource, queue, cluster) {
    this.dataSource = dataSource;
    this.queue = queue;
    this.cluster = cluster;
  }

  /** @param {import('@microcluster/services/queue').Job<import('../history/queue.js').NewJob>} job */
  async handle({ id, data: { job, workMs, failsOnce }, attempt, signal, assertHeld, progress }) {
    record({ kind: 'job-started', job, attempt });
    signal.addEventListener('abort', () => {
      if (signal.reason?.canceled) record({ kind: 'job-canceled', job, attempt });
    });
    const run = randomUUID();
    const commit = (step) =>
      this.dataSource.retryableTransaction(async () => {
        await assertHeld();
        await this.dataSource.query(INSERT_STEP, [step, run, job, id]);
      });
    await commit('begin');
    progress(run);
    // A job with an end ignores its signal on purpose: `assertHeld()` alone must stop it.
    await (workMs === null ? sleep(MAX_TIMER_MS, undefined, { signal }) : sleep(workMs));
    if (failsOnce && attempt === 1) throw new Error('The first attempt fails on purpose');
    await commit('end');
    return { run, member: this.cluster.name };
  }

  async add({ jobs, transaction }) {
    const inTransaction = async () => {
      const added = await this.insert(jobs);
      if (transaction === 'rollback') throw new Rollback();
      return added;
    };
    try {
      return await this.withPositions(async () => ({
        kind: 'added',
        jobs: await (transaction === 'none'
          ? this.insert(jobs)
          : this.dataSource.transaction(inTransaction)),
      }));
    } catch (error) {
      if (error instanceof Rollback) return { kind: 'rolled-back' };
      throw error;
    }
  }

  async wait({ id, timeoutMs }) {
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      const result = await this.queue.waitFor(id, { signal });
      return {
        kind: 'completed',
        run: result?.run ?? null,
        isRemote: result?.member !== this.cluster.name,
      };
    } catch (error) {
      if (error === signal.reason) return { kind: 'timeout' };
      if (error instanceof JobFailedError) return { kind: 'failed', canceled: error.canceled };
      return this.notFound(id, error);
    }
  }

  async cancel({ id }) {
    try {
      return await this.withPositions(() =>
        this.queue.cancel(id).then(() => ({ kind: 'canceled' })),
      );
    } catch (error) {
      return isServiceError(error, 'CONFLICT') ? { kind: 'conflict' } : this.notFound(id, error);
    }
  }

  async endless() {
    const jobs = await this.queue.list(ENDLESS, { state: 'active' });
    return { kind: 'endless', ids: jobs.filter(({ canceled }) => !canceled).map(({ id }) => id) };
  }

  read() {
    return this.linearizable(async () => {
      const unfinished = (await this.queue.summaries())
        .filter(({ name }) => name !== MARKER.name && !name.startsWith('reconcile:'))
        .reduce((sum, it) => sum + it.delayed + it.waiting + it.active, 0);
      // The history keeps the result of every poll.
      const steps =
        unfinished > 0
          ? []
          : await this.dataSource.query('SELECT * FROM "job_steps" ORDER BY "position"');
      return { kind: 'read', unfinished, steps };
    });
  }

  async insert(jobs) {
    const entries = jobs.map(({ options, ...data }) => ({ name: BATCHED, data, options }));
    if (entries.length > 1)
      return (await this.queue.addMany([MARKER, ...entries, MARKER])).slice(1, -1);
    const [{ data, options }] = entries;
    return [await this.queue.add(data.workMs === null ? ENDLESS : WORK, data, options)];
  }

  async notFound(id, error) {
    if (!isServiceError(error, 'NOT_FOUND')) throw error;
    return {
      kind: 'not-found',
      exists: (await this.linearizable(() => this.queue.get(id))) !== undefined,
    };
  }

  async withPositions(change) {
    const last = async () =>
      (await this.dataSource.query('SELECT max("position") AS "last" FROM "job_steps"'))[0].last ??
      0;
    // A stale read is still a lower bound, and lets the change reach a leader that has lost its quorum.
    const from = await last();
    const result = await change();
    // An error here would make the change look as if it had failed.
    return { ...result, from, to: await this.linearizable(last).catch(() => null) };
  }

  linearizable(read) {
    return this.dataSource.withOptions({ consistency: 'linearizable' }, read);
  }
}

for (const [index, type] of [DqliteDataSource, JobQueue, ClusterState].entries()) {
  Inject(type)(QueueCalls, undefined, index);
}
for (const name of [WORK, BATCHED, ENDLESS]) {
  const method = `handle ${name}`;
  QueueCalls.prototype[method] = function (job) {
    return this.handle(job);
  };
  // No job runs out of attempts, so only a cancellation can fail one.
  decorate(
    QueueCalls,
    method,
    JobHandler(name, { concurrency: 8, attempts: 1_000, backoffMs: 50, maxBackoffMs: 500 }),
  );
}
