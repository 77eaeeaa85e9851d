/** Which workers a job wakes. */
import { ClusterBus } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ChangeLog } from '../changes/change-log.js';
import { Device, provider, release } from '../changes/changes.fixture.js';
import { ClusterChangesModule, Reconcile } from '../changes/index.js';
import { ReconcilerJobs } from '../changes/reconciler-jobs.js';
import { appModule, captureLog, deferred, of, untilAborted } from '../services.fixture.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './index.js';

// Without polls, a job that wakes no suitable worker never starts.
vi.mock('../common/background-loops.js', async (original) => ({
  ...(await original()),
  POLL_INTERVAL_MS: 3_600_000,
}));

const TOPIC = 'services.queue-changed';

/** @param providersOf gets the member's number */
async function start(members, providersOf, options = {}) {
  const imports = [
    ClusterChangesModule.forRoot(),
    ClusterQueueModule.forRoot({ shutdownGraceMs: 0 }),
  ];
  const cluster = await TestCluster.create(
    ({ number }) => appModule(...release({ imports, providers: providersOf(number) })),
    { members, heartbeatIntervalMs: 2_000, ...options },
  );
  onTestFinished(() => cluster.close());
  return { cluster, queueOf: (number) => cluster.member(number).get(JobQueue) };
}

const handler = (name, run, options = {}) => provider(JobHandler(name, options), run, name);

it('needs a bounded number of statements per job on ten members', async () => {
  const JOBS = 40;
  let started = deferred();
  const run = () => started.resolve();
  const { cluster, queueOf } = await start(10, (number) => [
    provider(Reconcile(Device), run),
    handler('everywhere', run),
    ...(number === 10 ? [] : [handler('elsewhere', run)]),
  ]);
  const statements = [];
  for (const member of cluster.members)
    of(member).db.logger.logQuery = (text) => statements.push(text);
  const { sql } = of(cluster.member(10));
  const perJob = async (add, tables = / cluster_(?:jobs|leases)/) => {
    await expect.poll(() => sql('SELECT key FROM cluster_leases')).toEqual([]);
    statements.length = 0;
    for (let job = 0; job < JOBS; job += 1) {
      started = deferred();
      await add();
      await started;
      // A job on an idle queue costs most, because it shares no statement. The quotes keep this read from counting.
      await expect
        .poll(() => sql(`SELECT 1 FROM "cluster_jobs" WHERE state = 'active'`), { interval: 1 })
        .toEqual([]);
    }
    return statements.filter((text) => tables.test(text)).length / JOBS;
  };
  const queue = queueOf(10);
  const local = await perJob(() => queue.add('everywhere'));
  const keyed = await perJob(() => queue.add('everywhere', null, { concurrencyKey: 'a' }));
  const remote = await perJob(() => queue.add('elsewhere'));
  const reconciled = await perJob(
    () => sql('INSERT INTO devices DEFAULT VALUES'),
    / cluster_(?:jobs|leases|changes|reconcilers)/,
  );
  expect.soft(local).toBeLessThan(13);
  expect.soft(keyed).toBeLessThan(14);
  // On a busy machine, the first worker is sometimes late, and the producer wakes more.
  expect.soft(remote).toBeLessThan(18);
  expect.soft(reconciled).toBeLessThan(26);
});

it('starts long jobs in parallel on as many members as they need', async () => {
  const members = [];
  const { queueOf } = await start(5, (number) => [
    handler('work', ({ signal }) => (members.push(number), untilAborted(signal))),
  ]);
  await queueOf(1).addMany([{ name: 'work' }, { name: 'work' }, { name: 'work' }]);
  await expect.poll(() => members).toHaveLength(3);
  await queueOf(1).add('work');
  await queueOf(1).add('work');
  await expect.poll(() => members.toSorted()).toEqual([1, 2, 3, 4, 5]);
});

it('spreads a backlog of short jobs', async () => {
  const members = new Set();
  const { queueOf } = await start(4, (number) => [
    handler('work', () => void members.add(number), { concurrency: 5 }),
  ]);
  await queueOf(2).addMany(Array.from({ length: 2_000 }, () => ({ name: 'work' })));
  await expect.poll(() => members.size).toBe(4);
});

it.each(['kill', 'pause', 'stop', 'fill'])(
  'wakes another worker if the first does not claim the job: %s',
  async (fault) => {
    captureLog();
    const work = (number) => (job) => (job.data === 'long' ? untilAborted(job.signal) : number);
    const { cluster, queueOf } = await start(
      5,
      (number) => (number >= 4 ? [handler('work', work(number))] : []),
      { network: true },
    );
    const bus = cluster.member(1).get(ClusterBus);
    const idle = [];
    bus.on('services.queue-idle', (_notice, { from }) => idle.push(from));
    const run = async () => queueOf(1).waitFor((await queueOf(1).add('work')).id);
    // The member does not know any worker yet, so it wakes all, and both report that they are idle.
    await run();
    await expect.poll(() => new Set(idle).size).toBe(2);
    // A worker reads the backlog once more when it releases its lease, and would find the job without a wake-up.
    await expect
      .poll(() => of(cluster.member(1)).sql('SELECT key FROM cluster_leases'))
      .toEqual([]);
    const [first, other] = idle.at(-1) === cluster.member(4).name ? [4, 5] : [5, 4];
    const fill = async () => {
      const { id } = await queueOf(first).add('work', 'long');
      await expect.poll(() => queueOf(1).get(id)).toMatchObject({ state: 'active' });
    };
    await (fault === 'fill' ? fill() : cluster[fault](first));
    const emit = vi.spyOn(bus, 'emit');
    expect(await run()).toBe(other);
    // A broken connection wakes all workers too, and may have been faster.
    if (fault === 'kill' || fault === 'stop') return;
    const recipients = emit.mock.calls
      .filter(([topic]) => topic === TOPIC)
      .map(([, , it]) => it.to);
    expect(recipients.slice(0, 2)).toEqual([{ member: cluster.member(first).name }, 'others']);
  },
);

it('passes a concurrency key, a delayed job and a successor to the only member with the handler', async () => {
  const [finishFirst, finishSecond] = [deferred(), deferred()];
  const handlers = {
    2: handler('first', () => finishFirst),
    3: handler('second', () => finishSecond),
  };
  const { queueOf } = await start(3, (number) => (number in handlers ? [handlers[number]] : []));
  const queue = queueOf(1);
  const untilActive = ({ id }) =>
    expect.poll(() => queue.get(id)).toMatchObject({ state: 'active' });
  const options = { concurrencyKey: 'a', uniqueKey: 'a', onDuplicate: 'rerun' } as const;
  await untilActive(await queue.add('first', null, { concurrencyKey: 'a' }));
  const blocked = await queue.add('second', null, options);
  finishFirst.resolve();
  await untilActive(blocked);
  const successor = await queue.add('second', null, options);
  finishSecond.resolve();
  await queue.waitFor(successor.id);
  await queue.waitFor((await queue.add('first', null, { delayMs: 100 })).id);
});

it('starts a job with a short delay after its producer has stopped', async () => {
  const { cluster, queueOf } = await start(3, (number) =>
    number === 2 ? [handler('work', () => 2)] : [],
  );
  const { id } = await queueOf(3).add('work', null, { delayMs: 2_000 });
  await cluster.stop(3);
  expect(await queueOf(1).waitFor(id)).toBe(2);
});

it('reconciles a row whose writer lacks the reconciler, or fails to add the job', async () => {
  const seen = [];
  const reconciler = provider(Reconcile(Device), ({ key }) => void seen.push(key.id));
  const { cluster } = await start(3, (number) => (number === 1 ? [] : [reconciler]));
  const [first, second] = cluster.members.map(of);
  await first.sql('INSERT INTO devices (id) VALUES (1)');
  await expect.poll(() => seen).toContain(1);
  vi.spyOn(second.get(ReconcilerJobs), 'addDue').mockResolvedValue(Infinity);
  await second.sql('INSERT INTO devices (id) VALUES (2)');
  await expect.poll(() => seen).toContain(2);
});

it('lets one member add the jobs for the writers of all members, and another if it falls silent', async () => {
  const ROWS_PER_MEMBER = 60;
  const seen = new Set();
  const reconciler = provider(
    Reconcile(Device, { concurrency: 200 }),
    ({ key }) => void seen.add(key.id),
  );
  const { cluster } = await start(6, () => [reconciler]);
  const members = cluster.members.map(of);
  const rows = members.length * ROWS_PER_MEMBER;
  let batches = 0;
  for (const { db } of members)
    db.logger.logQuery = (text) => (batches += Number(text.includes('INTO cluster_reconcilers')));

  await Promise.all(
    members.map(async ({ sql }) => {
      for (let row = 0; row < ROWS_PER_MEMBER; row += 1)
        await sql('INSERT INTO devices DEFAULT VALUES');
    }),
  );

  await expect.poll(() => seen.size).toBe(rows);
  expect(batches).toBeLessThan(rows / 3);
  const [first, second] = members;
  const heard = deferred();
  second
    .get(ClusterBus)
    .on('services.changes', ({ pauseMs }) => pauseMs === 123 && heard.resolve());
  first.get(ClusterBus).emit('services.changes', {
    ...(await first.get(ChangeLog).head()),
    sources: [],
    pauseMs: 123,
    reconcilers: [],
  });
  await heard;
  await second.sql('INSERT INTO devices DEFAULT VALUES');
  await expect.poll(() => seen.size).toBe(rows + 1);
});
