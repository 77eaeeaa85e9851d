/** The schedule, the locks, the queue and the files on three members that stop, die and are cut off. */
import { buffer } from 'node:stream/consumers';
import { ClusterState } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { Interval } from '@nestjs/schedule';
import { expect, it } from 'vitest';
import { ClusterFilesModule, FileStore } from './files/index.js';
import { ClusterLocksModule, Locks, Singleton } from './locks/index.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './queue/index.js';
import { ClusterSchedule, ClusterScheduleModule, OncePerCluster } from './schedule/index.js';
import { captureLog, deferred, of, startCluster, untilAborted } from './services.fixture.js';

/** Long enough for a busy test machine. */
const TTL_MS = 4_000;

function application({ ttlMs = TTL_MS, ticks: hasTicks = false } = {}) {
  const [ticks, attempts, owners] = [[], [], []];
  @Injectable()
  class Work {
    constructor(private readonly cluster: ClusterState) {}

    @Interval(hasTicks ? 250 : 3_600_000_000)
    @OncePerCluster({ name: 'tick' })
    tick({ scheduledFor }) {
      ticks.push(+scheduledFor);
    }

    /** A job that names a member hangs on that member. */
    @JobHandler('work', { concurrency: 10, backoffMs: 1 })
    async work({ id, data, attempt, signal }) {
      attempts.push({ id, attempt, member: this.cluster.name });
      if (data === this.cluster.name) await untilAborted(signal);
    }

    @Singleton()
    own({ signal }) {
      owners.push({ member: this.cluster.name, signal });
    }
  }
  const imports = [
    ClusterScheduleModule.forRoot({ leaseTtlMs: ttlMs }),
    ClusterLocksModule.forRoot({ ttlMs }),
    ClusterQueueModule.forRoot({ leaseTtlMs: ttlMs, shutdownGraceMs: 10 }),
    ClusterFilesModule.forRoot(),
  ];
  return { metadata: { imports, providers: [Work] }, ticks, attempts, owners };
}

/** Adds jobs until `member` claims one, which then hangs. @returns its id */
async function hangOn(member, attempts) {
  const queue = member.get(JobQueue);
  for (;;) {
    const { id } = await queue.add('work', member.name);
    await expect
      .poll(() => attempts.some((attempt) => attempt.id === id), { interval: 5 })
      .toBe(true);
    if (attempts.find((attempt) => attempt.id === id).member === member.name) return id;
  }
}

it('loses no tick and no job when the leader dies', async () => {
  captureLog();
  const { metadata, ticks, attempts } = application({ ticks: true });
  const cluster = await startCluster(metadata);
  const leader = await cluster.leader();
  const survivor = cluster.members.find((member) => member !== leader);
  const content = Buffer.alloc(600_000, 'file');
  await leader.get(FileStore).put('a', content);
  const id = await hangOn(leader, attempts);
  await cluster.kill(leader.number);

  await expect
    .poll(() => survivor.get(JobQueue).get(id))
    .toMatchObject({ state: 'completed', attempts: 2 });
  expect((await buffer((await survivor.get(FileStore).get('a')).stream)).equals(content)).toBe(
    true,
  );
  await survivor.get(FileStore).delete('a');
  expect(await of(survivor).sql('SELECT number FROM cluster_file_chunks')).toEqual([]);
  expect(new Set(ticks).size).toBe(ticks.length);
  // A run that the leader had claimed when it died may never have started.
  const history = await survivor.get(ClusterSchedule).runs('tick');
  const times = history.map(({ scheduledFor }) => +scheduledFor).toReversed();
  expect(times).toEqual(times.map((_, at) => times[0] + 250 * at));
  expect(
    history.filter(({ outcome }) => ['missed', 'skipped', 'failed'].includes(outcome)),
  ).toEqual([]);
  expect(times.length).toBeGreaterThan(TTL_MS / 250 / 2);
});

it('hands work over at a graceful shutdown, and after a restart, without waiting for a TTL', async () => {
  captureLog();
  const { metadata, attempts, owners } = application({ ttlMs: 3_600_000 });
  const cluster = await startCluster(metadata);
  const [first, second, third] = cluster.members;

  // Concurrent read-modify-write cycles on all members lose no update.
  let counter = 0;
  const increment = (member) =>
    member.get(Locks).withLock('counter', { waitMs: Infinity }, async () => {
      const read = counter;
      await of(member).sql('SELECT 1');
      counter = read + 1;
    });
  await Promise.all(
    cluster.members.flatMap((member) => Array.from({ length: 5 }, () => increment(member))),
  );
  expect(counter).toBe(15);

  expect(owners).toMatchObject([{ member: 'n1' }]);
  const id = await hangOn(first, attempts);
  await cluster.stop(1);
  await expect
    .poll(() => second.get(JobQueue).get(id))
    .toMatchObject({ state: 'completed', attempts: 1 });
  await expect.poll(() => owners.map(({ signal }) => signal.aborted)).toEqual([true, false]);

  await cluster.start(1);
  const held = deferred();
  third
    .get(Locks)
    .withLock('held', ({ signal }) => (held.resolve(), untilAborted(signal)))
    .catch(() => undefined);
  await held;
  await cluster.kill(3);
  await cluster.start(3);
  expect(await second.get(Locks).withLock('held', () => 'acquired')).toBe('acquired');
});

it('keeps a holder that was cut off from committing, and logs the outage once', async () => {
  const log = captureLog();
  const { metadata } = application();
  const cluster = await startCluster(metadata, { network: true });
  const leader = await cluster.leader();
  const others = cluster.members.filter((member) => member !== leader);
  const write = (member, lock) =>
    of(member).db.transaction(async (manager) => {
      await lock.assertHeld(manager);
      await manager.query('INSERT INTO log (entry) VALUES (?)', [member.name]);
    });
  const [held, finish] = [deferred(), deferred()];
  const holding = leader.get(Locks).withLock('a', (lock) => (held.resolve(lock), finish));
  const former = await held;
  await write(leader, former);

  cluster.partition(
    [leader.number],
    others.map(({ number }) => number),
  );
  const staleWrite = write(leader, former).catch((error) => error);
  await others[0].get(Locks).withLock('a', { waitMs: Infinity }, async (lock) => {
    expect(former.signal.aborted).toBe(true);
    expect(lock.fencingToken).toBeGreaterThan(former.fencingToken);
    await write(others[0], lock);
  });
  cluster.heal();
  expect(await staleWrite).toBeInstanceOf(Error);
  await expect(write(leader, former)).rejects.toMatchObject({ code: 'LEASE_LOST' });
  finish.resolve();
  await holding;
  expect(await of(others[1]).sql('SELECT entry FROM log')).toEqual([
    { entry: leader.name },
    { entry: others[0].name },
  ]);
  expect(log.filter((line) => line.startsWith('Background work')).length).toBeLessThanOrEqual(3);
});

it('runs and logs nothing before the bootstrap', async () => {
  const log = captureLog();
  const { metadata, ticks, owners } = application({ ticks: true });
  const cluster = await startCluster(metadata, { members: 2, form: false });
  await cluster.bootstrap(1);
  await expect.poll(() => ticks.length).toBeGreaterThan(3);
  const history = await cluster.member(1).get(ClusterSchedule).runs('tick');
  expect(new Set([...history, ...owners].map(({ member }) => member))).toEqual(new Set(['n1']));
  expect(log).toEqual([]);
  expect(await of(cluster.member(2)).metrics()).toContain('microcluster_files_limit_bytes');
  await expect(of(cluster.member(2)).command('jobs list')).rejects.toThrow('not yet initialized');
});
