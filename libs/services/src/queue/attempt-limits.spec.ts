/** A job never starts more often than its `attempts`. */
import { TestCluster } from '@microcluster/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { provider } from '../changes/changes.fixture.js';
import { appModule, captureLog, deferred, of, untilAborted } from '../services.fixture.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './index.js';
import { QueueWorker } from './queue-worker.js';
import { expireLease, start } from './queue.fixture.js';

it.each([1, 2])('fails the jobs that crash together after %i attempts', async (attempts) => {
  captureLog();
  const member = await start(({ signal }) => untilAborted(signal), { attempts, concurrency: 2 });
  const added = await member.queue.addMany([{ name: 'work' }, { name: 'work' }]);
  // After the first crash, the jobs run one at a time.
  for (let runs = 2; runs <= 2 * attempts; runs += 1) {
    await expect.poll(() => member.seen).toHaveLength(runs);
    await expireLease(member);
  }

  for (const { id } of added) await member.until(id, 'failed');
  expect(member.seen).toHaveLength(2 * attempts);
});

it('does not start an attempt that the previous release has granted beyond the limit', async () => {
  captureLog();
  const { queue, sql, seen } = await start(undefined, { attempts: 1 });
  const { id } = await queue.add('work', 1, { delayMs: 3_600_000 });
  await sql('UPDATE cluster_jobs SET attempts = 1, max_attempts = 1, suspect = 1');
  await queue.runNow(id);

  await expect(queue.waitFor(id)).rejects.toThrow('has no attempt left');
  expect([seen, await queue.get(id)]).toMatchObject([[], { attempts: 1 }]);
});

describe('a graceful shutdown', () => {
  /** The handler of the job `ignore` never returns. */
  async function startRestartable(options = {}) {
    captureLog();
    const seen = [];
    const handler = provider(
      JobHandler('work', { backoffMs: 0, concurrency: 9, ...options }),
      ({ data, attempt, signal }) => {
        seen.push(`${data} ${attempt}`);
        return data === 'ignore' ? new Promise(() => undefined) : untilAborted(signal);
      },
    );
    const imports = [ClusterQueueModule.forRoot({ shutdownGraceMs: 0 })];
    const cluster = await TestCluster.create(() => appModule({ imports, providers: [handler] }), {
      members: 1,
      engine: 'sqlite',
    });
    onTestFinished(() => cluster.close());
    const { get } = of(cluster.member(1));
    const restart = async (runs: number, before = () => undefined) => {
      await expect.poll(() => seen).toHaveLength(runs);
      before();
      await cluster.stop(1);
      await cluster.start(1);
    };
    return { seen, restart, get, queue: () => cluster.member(1).get(JobQueue) };
  }

  it("counts toward the handler's attempts, whether or not the handler returns", async () => {
    const { seen, restart, queue } = await startRestartable({ attempts: 1 });
    await queue().addMany(['abort', 'ignore'].map((data) => ({ name: 'work', data })));

    await restart(2);

    const failed = { state: 'failed', attempts: 1, error: 'This member is shutting down' };
    expect(await queue().list('work')).toMatchObject([failed, failed]);
    expect(seen).toHaveLength(2);
  });

  it("counts toward a job's own attempts, but not toward the default", async () => {
    const { seen, restart, queue } = await startRestartable();
    await queue().add('work', 'default');
    await queue().add('work', 'five', { attempts: 5 });
    const { id } = await queue().add('work', 'two', { attempts: 2, uniqueKey: 'two' });

    await restart(3);
    await restart(6);

    await expect
      .poll(() => seen.slice(3).toSorted())
      .toEqual(['default 1', 'default 1', 'five 2', 'five 3', 'two 2']);
    expect(await queue().get(id)).toMatchObject({ state: 'failed', attempts: 2 });
  });

  it('does not give back an attempt whose lease the member could not renew', async () => {
    const { seen, restart, queue, get } = await startRestartable({ attempts: 1 });
    const { id } = await queue().add('work', 'ignore');

    await restart(1, () => get(QueueWorker).lease.end('could not be renewed'));

    await expect.poll(() => queue().get(id)).toMatchObject({ state: 'failed' });
    expect(seen).toHaveLength(1);
  });
});

describe('a restore', () => {
  it('fails a job whose last attempt was running during the backup', async () => {
    captureLog();
    const { queue, seen, backUp, admin } = await start(({ signal }) => untilAborted(signal), {
      attempts: 1,
    });
    const { id } = await queue.add('work');
    await expect.poll(() => seen).toHaveLength(1);

    await admin().restore(await backUp());

    await expect(queue.waitFor(id)).rejects.toThrow('a restore has replaced the jobs');
    expect(seen).toHaveLength(1);
  });

  it('keeps the attempts that a job has used since the backup', async () => {
    captureLog();
    const { queue, seen, backUp, admin } = await start(() => Promise.reject(new Error('down')), {
      attempts: 2,
      backoffMs: 0,
    });
    await queue.pause('work');
    const { id } = await queue.add('work');
    const backup = await backUp();
    await queue.resume('work');
    await expect(queue.waitFor(id)).rejects.toThrow('down');

    await admin().restore(backup);
    await queue.resume('work');

    await expect(queue.waitFor(id)).rejects.toThrow('may have run before a restore');
    expect(seen).toHaveLength(2);
  });

  it('keeps the later attempts of a job that was running during the backup', async () => {
    captureLog();
    const hasBackup = deferred();
    const { queue, seen, backUp, admin } = await start(
      () => hasBackup.then(() => Promise.reject(new Error('down'))),
      { attempts: 2, backoffMs: 0 },
    );
    const { id } = await queue.add('work');
    await expect.poll(() => seen).toHaveLength(1);
    const backup = await backUp();
    hasBackup.resolve();
    await expect(queue.waitFor(id)).rejects.toThrow('down');

    await admin().restore(backup);

    await expect(queue.waitFor(id)).rejects.toThrow('restore');
    expect(seen).toHaveLength(2);
  });

  it('runs a job that was retried and has not started since', async () => {
    captureLog();
    const { queue, backUp, admin, seen } = await start(
      () => seen.length === 1 && Promise.reject(new Error('down')),
      { attempts: 1 },
    );
    const { id } = await queue.add('work');
    await expect(queue.waitFor(id)).rejects.toThrow('down');
    await queue.pause('work');
    await queue.retry(id);

    await admin().restore(await backUp());
    await queue.resume('work');

    await queue.waitFor(id);
    expect(seen).toHaveLength(2);
  });

  it('repeats no job with one attempt that may have run since the backup', async () => {
    captureLog();
    const { queue, data, backUp, admin } = await start(undefined, { attempts: 1 });
    const add = async (name, options?) => (await queue.add('work', name, options)).id;
    await queue.pause('work');
    const later = { delayMs: 3_600_000 };
    const [done, pruned, repeatable, untouched, removed] = [
      await add('done'),
      await add('pruned'),
      await add('repeatable', { attempts: 2 }),
      await add('untouched', later),
      await add('removed', later),
    ];
    const backup = await backUp();
    await queue.resume('work');
    await queue.waitFor(repeatable);
    for (const id of [pruned, removed]) await queue.remove(id);

    await admin().restore(backup);
    await queue.resume('work');

    for (const id of [done, pruned])
      await expect(queue.waitFor(id)).rejects.toThrow('may have run before a restore');
    await expect(queue.waitFor(removed)).rejects.toThrow('deleted after the backup');
    await queue.runNow(untouched);
    await queue.retry(removed);
    await queue.waitFor(removed);
    await queue.retry(done);
    await queue.waitFor(done);
    expect(data().slice(3)).toEqual(['repeatable', 'untouched', 'removed', 'done']);
  });
});
