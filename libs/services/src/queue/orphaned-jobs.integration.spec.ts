/** Jobs that are bound to a member, through joins, removals, restores and imports. */
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { ClusterState, OnNewMember, OnPostBootstrap, OnPostJoin } from '@microcluster/nest';
import { Inject, Injectable } from '@nestjs/common';
import { expect, it } from 'vitest';
import { provider } from '../changes/changes.fixture.js';
import { captureLog, of, startCluster, startMember, untilAborted } from '../services.fixture.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './index.js';

const LATER = 3_600_000;
const removal = (member) => ({
  name: 'JobFailedError',
  canceled: false,
  message: expect.stringContaining(`member ${member} was removed from the cluster`),
});

/** The handler never returns for the data `hang`, and fails for `throw`. */
function application(runs, providers = []) {
  const work = ({ data, signal }, { cluster }) => {
    runs.push(`${cluster.name} ${data}`);
    if (data === 'throw') throw new Error('no disk');
    return data === 'hang' ? untilAborted(signal) : cluster.name;
  };
  return {
    imports: [ClusterQueueModule.forRoot({ leaseTtlMs: 3_000, shutdownGraceMs: 0 })],
    providers: [provider(JobHandler('work', { backoffMs: LATER }), work), ...providers],
  };
}

it.each(['online', 'dead'])(
  'fails the jobs of a member that is removed while %s, and never gives them to its successor',
  async (condition) => {
    const log = captureLog();
    const runs = [];
    const cluster = await startCluster(application(runs));
    const n1 = of(cluster.member(1));
    const queue = n1.get(JobQueue);
    const add = async (data, options = {}) =>
      (await queue.add('work', data, { member: 'n3', ...options })).id;
    const jobs = [await add('throw'), await add('hang', { attempts: 1, uniqueKey: 'a' })];
    await expect.poll(() => runs).toEqual(['n3 throw', 'n3 hang']);
    jobs.push(
      await add('waiting'),
      await add('delayed', { delayMs: LATER }),
      await add('successor', { uniqueKey: 'a', onDuplicate: 'rerun' }),
    );
    const unaffected = await add('unaffected', { member: 'n2', delayMs: LATER });
    const backup = await n1.backUp();
    const expectFailures = () =>
      Promise.all(jobs.map((id) => expect(queue.waitFor(id)).rejects.toMatchObject(removal('n3'))));

    const failures = expectFailures();
    if (condition === 'dead') await cluster.kill(3);
    await cluster.member(1).client.removeMember('n3', { force: condition === 'dead' });
    await failures;
    expect(log.join()).toContain('n3 was removed');
    await expect.poll(() => n1.sql('SELECT 1 FROM cluster_job_members')).toHaveLength(1);
    await expect(add('unknown')).rejects.toThrow('no member "n3"');

    if (condition === 'online') await cluster.stop(3);
    await rm(cluster.member(3).stateDir, { recursive: true });
    await cluster.start(3);
    await cluster.join(3);
    expect(await queue.waitFor(await add('new', { uniqueKey: 'a' }))).toBe('n3');
    await expect(queue.retry(jobs[0])).rejects.toMatchObject({
      code: 'CONFLICT',
      message: expect.stringMatching(/n3 was removed.*Add a new job/),
    });
    expect(await queue.retryFailed('work')).toBe(0);
    expect(await n1.findings()).toMatchObject([
      {
        problem: expect.stringContaining('removed members: 5 jobs of n3'),
        repair: expect.stringContaining('cannot be retried'),
      },
    ]);

    await n1.admin().restore(backup);
    await expectFailures();
    await queue.runNow(unaffected);
    expect(await queue.waitFor(unaffected)).toBe('n2');
    expect(runs).toEqual(['n3 throw', 'n3 hang', 'n3 new', 'n2 unaffected']);
  },
);

it('accepts the jobs of bootstrap and join hooks, and fails that of a join that is rolled back', async () => {
  captureLog();
  const [ids, rejections] = [[], []];
  @Injectable()
  class Setup {
    @Inject(JobQueue) queue;
    @Inject(ClusterState) cluster;

    @OnPostBootstrap()
    async addJob() {
      ids.push((await this.queue.add('work', ids.length, { member: this.cluster.name })).id);
    }

    @OnPostJoin()
    async joined() {
      await this.addJob();
      if (ids.length === 2) throw new Error('no network');
    }

    @OnNewMember()
    async greet(_context, { name: member }) {
      await this.queue
        .add('later', null, { member })
        .catch(({ message }) => rejections.push(message));
    }
  }
  const runs = [];
  const cluster = await startCluster(application(runs, [Setup]), {
    form: false,
    daemon: ({ number }) => ({ witness: number === 3 }),
  });
  await cluster.bootstrap(1);
  await expect(cluster.join(2)).rejects.toThrow('no network');
  await cluster.member(1).client.revokeToken('n2');
  await cluster.join(2);
  const queue = cluster.member(1).get(JobQueue);
  await expect(queue.waitFor(ids[1])).rejects.toMatchObject(removal('n2'));
  await Promise.all([queue.waitFor(ids[0]), queue.waitFor(ids[2])]);
  expect(runs).toEqual(['n1 0', 'n2 2']);

  await cluster.join(3);
  expect(rejections).toEqual(Array(2).fill(expect.stringContaining('"n3" is a witness')));
});

it.each(['restore', 'import'])(
  "fails the jobs of another cluster's member with the same name and ID: %s",
  async (copy) => {
    captureLog();
    const runs = [];
    const [source, target] = [
      await startMember(application(runs)),
      await startMember(application(runs)),
    ];
    const members = 'SELECT id, name FROM core_cluster_members';
    const [{ name: member }] = await source.sql(members);
    expect(await target.sql(members)).toEqual(await source.sql(members));
    await source.get(JobQueue).pause('work');
    const { id } = await source.get(JobQueue).add('work', 'old', { member });

    if (copy === 'restore') await target.admin().restore(await source.backUp());
    else {
      const file = path.join(source.get(ClusterState).paths.database, 'embedded.db');
      await target.admin().importDatabase(file, { replace: true });
    }
    const queue = target.get(JobQueue);
    await queue.resume('work');
    await queue.waitFor((await queue.add('work', 'new', { member })).id);
    await expect(queue.waitFor(id)).rejects.toMatchObject(removal(member));
    expect(runs).toEqual([`${member} new`]);
  },
);
