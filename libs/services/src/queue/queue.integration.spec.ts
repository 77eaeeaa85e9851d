/** The queue on several members. */
import { MicroclusterModule } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { expect, it } from 'vitest';
import { LeasesModule } from '../leases/leases.module.js';
import { captureLog, deferred, of, startCluster, untilAborted } from '../services.fixture.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './index.js';
import { QUEUE_FEATURES } from './queue-features.js';

/** Only member 2 has the handler. */
function application(handle, handlerOptions = {}, options = {}) {
  @Injectable()
  class Worker {
    @JobHandler('work', handlerOptions)
    work(job) {
      return handle(job);
    }
  }
  return ({ number }) => ({
    imports: [ClusterQueueModule.forRoot(options)],
    providers: number === 2 ? [Worker] : [],
  });
}

it('adds a job once if it has left the history before the producer learns the outcome', async () => {
  captureLog();
  const runs = [];
  const handle = ({ id, data }) => {
    // The response to the producer is still on its way.
    if (data === 'once' && runs.push(id) === 1) cluster.partition([1, 2], [3]);
  };
  const cluster = await startCluster(application(handle, {}, { keepCompleted: 0 }), {
    network: true,
  });
  const [, worker, producer] = cluster.members.map(of);
  await producer.get(JobQueue).add('work');
  cluster.slow(3, { delayMs: 400 });
  const added = producer.db.withOptions({ deadlineMs: 120_000 }, () =>
    producer.get(JobQueue).add('work', 'once'),
  );
  await expect
    .poll(
      () =>
        worker
          .get(JobQueue)
          .resume('work')
          .then(() => runs),
      { interval: 5 },
    )
    .toHaveLength(1);
  await expect.poll(() => worker.get(JobQueue).list('work')).toEqual([]);
  await cluster.kill(1);
  cluster.heal();
  expect(await added).toEqual({ id: runs[0], isDuplicate: false });
  await expect.poll(() => worker.get(JobQueue).list('work')).toEqual([]);
  expect(runs).toHaveLength(1);
});

it('shows progress, cancels and returns a result on another member, across a failover', async () => {
  captureLog();
  const finish = deferred();
  const handle = ({ progress, signal }) => (
    progress(50),
    Promise.race([finish, untilAborted(signal)])
  );
  const cluster = await startCluster(application(handle, { concurrency: 2 }, { keepCompleted: 0 }));
  const queue = cluster.member(3).get(JobQueue);
  const added = await queue.addMany([{ name: 'work' }, { name: 'work' }]);
  const results = added.map(({ id }) => queue.waitFor(id).catch((error) => error));
  await expect.poll(() => queue.list('work')).toMatchObject([{ progress: 50 }, { progress: 50 }]);
  await cluster.kill(1);
  await queue.cancel(added[0].id);
  expect(await results[0]).toMatchObject({ canceled: true });
  finish.resolve({ version: 2 });
  expect(await results[1]).toEqual({ version: 2 });
});

it("applies the handler's backoff, once, when the only worker crashes", async () => {
  const log = captureLog();
  const started = deferred();
  const handle = ({ signal }) => (started.resolve(), untilAborted(signal));
  const cluster = await startCluster(
    application(handle, { backoffMs: 3_600_000 }, { leaseTtlMs: 4_000, shutdownGraceMs: 0 }),
  );
  const queue = cluster.member(1).get(JobQueue);
  const { id } = await queue.add('work');
  await started;
  await cluster.kill(2);
  await expect.poll(() => log.filter((line) => line.includes(id))).toHaveLength(1);
  const { runAt, createdAt } = await queue.get(id);
  expect(runAt - createdAt).toBeGreaterThan(3_600_000);
});

it('reports a handler that ignores its timeout, until it returns', async () => {
  captureLog();
  const finish = deferred();
  const cluster = await startCluster(
    application(() => finish, { timeoutMs: 10, backoffMs: 3_600_000 }),
    { members: 2 },
  );
  const { get, findings } = of(cluster.member(2));
  const { id } = await get(JobQueue).add('work');
  await expect
    .poll(findings, { interval: 500 })
    .toMatchObject([{ check: 'queue', problem: expect.stringContaining(id) }]);
  finish.resolve();
  await expect.poll(findings).toEqual([]);
});

it('upgrades its first schema online, and runs the jobs of a member that still has it', async () => {
  const first = MicroclusterModule.forFeature(QUEUE_FEATURES[0]);
  let release = (_member) => ({ imports: [LeasesModule, first] });
  const cluster = await startCluster((member) => release(member), { members: 2 });
  release = application(({ data }) => data);
  await cluster.stop(2);
  await cluster.start(2);
  await of(cluster.member(1)).sql(
    `INSERT INTO cluster_jobs (id, name, state, priority, created_at, run_at, data) VALUES ('a', 'work', 'waiting', 0, 0, 0, '7')`,
  );
  expect(await cluster.member(2).get(JobQueue).waitFor('a')).toBe(7);
});
