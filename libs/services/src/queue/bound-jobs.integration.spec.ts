/** Jobs that are bound to a member, while it stays a member. The cases share a cluster. */
import { ClusterBus } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { provider } from '../changes/changes.fixture.js';
import { appModule, captureLog, deferred, of, untilAborted } from '../services.fixture.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './index.js';

// Without polls, a job that does not wake its member never starts.
vi.mock('../common/background-loops.js', async (original) => ({
  ...(await original()),
  POLL_INTERVAL_MS: 3_600_000,
}));

const HANDLERS = {
  work: { backoffMs: 1, attempts: 2 },
  wide: { concurrency: 5 },
  limited: { concurrency: 5, clusterConcurrency: 1 },
};
const KEEP = 20;

let cluster: TestCluster;
/** Each attempt, as `MEMBER DATA`. */
const runs: string[] = [];
/** What the handler does for a job's data, before it returns the member's name. */
const actions = new Map();
const witnesses = new Set();

const queueOf = (number) => cluster.member(number).get(JobQueue);
const sql = (text) => of(cluster.member(1)).sql(text);
const results = (jobs) => Promise.all(jobs.map(({ id }) => queueOf(1).waitFor(id)));
const untilState = ({ id }, state) =>
  expect.poll(() => queueOf(1).get(id)).toMatchObject({ state });
/** A worker reads the backlog when it releases its lease, and would find a job without a wake-up. */
const untilIdle = () => expect.poll(() => sql('SELECT key FROM cluster_leases')).toEqual([]);

/** Keeps the job with this data running until the test resolves the result. */
function hold(data) {
  const done = deferred();
  actions.set(data, () => done);
  onTestFinished(() => done.resolve());
  return done;
}

/** The senders of the wake-ups that a member receives from now on. */
function wakeupsOf(number) {
  const senders = [];
  const bus = cluster.member(number).get(ClusterBus);
  onTestFinished(bus.on('services.queue-changed', (_notice, { from }) => senders.push(from)));
  return senders;
}

beforeAll(async () => {
  const application = ({ name: member }) => {
    const run = async (job) => {
      runs.push(`${member} ${job.data}`);
      await actions.get(job.data)?.(job);
      return member;
    };
    return appModule(
      {
        imports: [ClusterQueueModule.forRoot({ shutdownGraceMs: 0, keepCompleted: KEEP })],
        providers: Object.entries(HANDLERS).map(([name, options]) =>
          provider(JobHandler(name, options), run, name),
        ),
      },
      { witness: witnesses.has(member) },
    );
  };
  cluster = await TestCluster.create(application);
}, 120_000);

afterEach(async () => {
  await sql('DELETE FROM cluster_jobs');
  runs.length = 0;
  actions.clear();
});

afterAll(() => cluster?.close());

it('runs each job on its member, and wakes no other', async () => {
  const ofBystander = wakeupsOf(3);
  const { id } = await queueOf(1).add('work', 'a', { member: 'n2' });
  expect(await queueOf(1).waitFor(id)).toBe('n2');
  expect(ofBystander).toEqual([]);

  const members = ['n3', 'n1', 'n2', 'n3', 'n3'];
  const jobs = members.map((member) => ({ name: 'work', options: { member } }));
  expect(await results(await queueOf(3).addMany(jobs))).toEqual(members);
  expect(await of(cluster.member(2)).metrics()).toContain(
    'microcluster_queue_attempts_total{name="work",outcome="completed"} 2',
  );
});

it('rejects an unknown member and invalid values, and adds none of the jobs', async () => {
  const queue = queueOf(1);
  for (const member of ['', 2, null, ['n2'], 'n2\n']) {
    await expect(queue.add('work', 1, { member })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('member must be the name of a member. Omit it'),
    });
  }
  const jobs = ['n2', 'n9'].map((member) => ({ name: 'work', options: { member } }));
  await expect(queue.addMany(jobs)).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringMatching(/no member "n9".*microctl cluster list/),
  });
  expect(await queue.list('work')).toEqual([]);
});

it('adds a job only if its transaction commits, and then wakes its member', async () => {
  const { db } = of(cluster.member(1));
  const add = (data, options = {}) => queueOf(1).add('work', data, { member: 'n3', ...options });
  const rolledBack = db.transaction(() => add('lost').then(() => Promise.reject(new Error('no'))));
  await expect(rolledBack).rejects.toThrow('no');
  await untilIdle();
  await results([await db.transaction(() => add('callback'))]);

  const runner = db.createQueryRunner();
  onTestFinished(() => runner.release());
  await runner.startTransaction();
  const job = await add('runner', { manager: runner.manager });
  await runner.commitTransaction();
  await results([job]);
  expect(runs).toEqual(['n3 callback', 'n3 runner']);
});

it('keeps a job on its member through delays, retries, a pause and a cancellation', async () => {
  captureLog();
  const queue = queueOf(1);
  actions.set('a', () => Promise.reject(new Error('no disk')));
  const job = await queue.add('work', 'a', { member: 'n2', delayMs: 3_600_000 });
  expect(await queue.get(job.id)).toMatchObject({ name: 'work', member: 'n2', bound: true });
  await queue.runNow(job.id);
  await untilState(job, 'failed');
  expect(await queue.retryFailed('work')).toBe(1);
  await untilState(job, 'failed');

  actions.set('a', ({ signal }) => untilAborted(signal));
  await queue.pause('work');
  await queue.retry(job.id);
  await results([await queue.add('wide', 'b', { member: 'n2' })]);
  await untilIdle();
  await untilState(job, 'waiting');
  await queue.resume('work');
  await expect.poll(() => runs).toHaveLength(6);
  await queue.cancel(job.id);
  await expect(queue.waitFor(job.id)).rejects.toMatchObject({ canceled: true });
  expect(runs).toEqual(['n2 a', 'n2 a', 'n2 a', 'n2 a', 'n2 b', 'n2 a']);
  expect(await of(cluster.member(1)).findings()).toEqual([]);
});

it('starts bound jobs and others by priority, and then in order', async () => {
  const queue = queueOf(1);
  const done = hold('busy');
  for (const member of ['n2', 'n3'])
    await untilState(await queue.add('work', 'busy', { member }), 'active');
  const options = [{}, { member: 'n1' }, {}, { member: 'n1', priority: 1 }, { priority: 2 }];
  await results(
    await queue.addMany(options.map((it, data) => ({ name: 'work', data, options: it }))),
  );
  expect(runs.slice(2)).toEqual(['n1 4', 'n1 3', 'n1 0', 'n1 1', 'n1 2']);
  done.resolve();
});

it('applies a unique key to the jobs of one member', async () => {
  const add = (data, options) => queueOf(1).add('wide', data, { uniqueKey: 'sda', ...options });
  const done = hold('first');
  const first = await add('first', { member: 'n2' });
  await untilState(first, 'active');
  expect(await add('ignored', { member: 'n2' })).toEqual({ id: first.id, isDuplicate: true });
  await results([await add('other', { member: 'n3' }), await add('any', {})]);
  const successor = await add('again', { member: 'n2', onDuplicate: 'rerun' });
  expect(await queueOf(1).get(successor.id)).toMatchObject({ uniqueKey: 'sda', state: 'waiting' });
  done.resolve();
  expect(await results([successor])).toEqual(['n2']);
  expect(runs).toHaveLength(4);
});

it('shares a concurrency key with other jobs, and passes it to the next member', async () => {
  const [first, second] = [hold('first'), hold('second')];
  const job = (data, member?) => ({ name: 'wide', data, options: { concurrencyKey: 'k', member } });
  const jobs = await queueOf(1).addMany([job('first', 'n1'), job('second')]);
  await untilState(jobs[0], 'active');
  expect(await queueOf(1).list('wide', { state: 'active' })).toHaveLength(1);
  first.resolve();
  await untilState(jobs[1], 'active');

  const last = await queueOf(3).addMany([job('last', 'n2'), job('last', 'n3')]);
  await expect
    .poll(() => sql(`SELECT 1 FROM cluster_jobs WHERE state = 'blocked'`))
    .toHaveLength(2);
  await expect.poll(() => sql('SELECT key FROM cluster_leases')).toHaveLength(1);
  second.resolve();
  expect(await results(last)).toEqual(['n2', 'n3']);
});

it('counts toward clusterConcurrency, and wakes its member when there is room', async () => {
  await untilIdle();
  const done = hold('first');
  await untilState(await queueOf(1).add('limited', 'first', { member: 'n1' }), 'active');
  const job = await queueOf(2).add('limited', 'second', { member: 'n2' });
  await results([await queueOf(2).add('work', 'other', { member: 'n2' })]);
  expect(runs).toEqual(['n1 first', 'n2 other']);
  const wakeups = wakeupsOf(2);
  done.resolve();
  await results([job]);
  await expect.poll(() => wakeups).toContain('n1');
});

it('keeps one history for the bound jobs of all members, and one for the others', async () => {
  const run = async (count, member?) => {
    const jobs = Array.from({ length: count }, () => ({ name: 'work', options: { member } }));
    await results(await queueOf(1).addMany(jobs));
  };
  await run(3);
  await run(KEEP, 'n2');
  await run(5, 'n3');
  const kept = async () =>
    (await queueOf(1).list('work')).map(({ bound, member }) => (bound ? member : 'any'));
  await expect
    .poll(kept)
    .toEqual([...Array(5).fill('n3'), ...Array(KEEP - 5).fill('n2'), ...Array(3).fill('any')]);
  expect(await queueOf(1).clear('work', 'completed')).toBe(KEEP + 3);
});

it('waits for a member that has crashed, without delaying other jobs', async () => {
  captureLog();
  const [queue, { findings, command, metrics }] = [queueOf(1), of(cluster.member(1))];
  actions.set('running', ({ attempt, signal }) => attempt === 1 && untilAborted(signal));
  const running = await queue.add('work', 'running', { member: 'n3' });
  await expect.poll(() => runs).toEqual(['n3 running']);
  await cluster.kill(3);

  const options = { member: 'n3', priority: 1, concurrencyKey: 'k' };
  await queue.addMany(Array.from({ length: 10_000 }, () => ({ name: 'limited', options })));
  await results([await queue.add('limited', 'any', { concurrencyKey: 'k' })]);
  expect(await results([await queue.add('limited', 'bound', { member: 'n2' })])).toEqual(['n2']);

  expect(await queue.summaries()).toMatchObject([
    { name: 'limited', waiting: 10_000, completed: 2 },
    { name: 'wide' },
    { name: 'work' },
  ]);
  expect(await metrics()).toContain(
    'microcluster_queue_jobs{name="limited",state="waiting"} 10000',
  );
  expect((await command('queue list', 'limited')).rows[2]).toMatchObject({
    state: 'waiting',
    member: 'n3',
    bound: true,
  });
  await sql(`UPDATE cluster_jobs SET run_at = run_at - 120000 WHERE state = 'waiting'`);
  await expect
    .poll(findings)
    .toMatchObject([
      { problem: expect.stringContaining('10000 jobs waiting for n3, which is offline') },
    ]);

  expect(await queue.clear('limited', 'waiting')).toBe(10_000);
  const waiting = await queue.add('work', 'waiting', { member: 'n3' });
  await cluster.start(3);
  expect(await results([running, waiting])).toEqual(['n3', 'n3']);
});

it('waits for a member that lacks the handler or has become a witness, and tells the operator', async () => {
  const restart = async () => {
    await cluster.stop(3);
    await cluster.start(3);
  };
  const queue = queueOf(1);
  await queue.add('unknown', null, { member: 'n2' });
  const job = await queue.add('work', 'a', { member: 'n3', delayMs: 3_600_000 });
  witnesses.add('n3');
  await restart();
  await queue.runNow(job.id);
  await sql('UPDATE cluster_jobs SET run_at = run_at - 120000');
  await expect.poll(of(cluster.member(1)).findings).toMatchObject([
    { summary: 'n2 is not processing the queue "unknown"' },
    {
      summary: 'n3 is not processing the queue "work"',
      repair: expect.stringContaining('witness'),
    },
  ]);

  await cluster.stop(3);
  await expect(queue.add('work', 'b', { member: 'n3' })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining('"n3" is a witness'),
  });
  expect(runs).toEqual([]);
  witnesses.clear();
  await cluster.start(3);
  expect(await results([job])).toEqual(['n3']);
});
