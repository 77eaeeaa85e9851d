/** The framework and the services continue while the application's own work waits. */
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { OnHeartbeat, ReadinessCheck } from '@microcluster/nest';
import { DqliteDataSource } from '@microcluster/dqlite';
import { Injectable } from '@nestjs/common';
import { Interval } from '@nestjs/schedule';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ClusterLocksModule, Singleton } from './locks/index.js';
import { ClusterQueueModule, JobHandler, JobQueue } from './queue/index.js';
import { ClusterScheduleModule, OncePerCluster } from './schedule/index.js';
import { captureLog, of, startCluster, startMember, untilAborted } from './services.fixture.js';

const TTL_MS = 4_000;
/** Longer than any test, so that no backlog ends by a timeout. */
const FOREVER = { deadlineMs: 3_600_000 };

function application(ttlMs = TTL_MS) {
  const seen = { ticks: 0, heartbeats: 0, jobs: 0, singletons: [], longJobs: [] };
  @Injectable()
  class Work {
    constructor(private readonly db: DqliteDataSource) {}

    @Interval(1_000)
    @OncePerCluster({ name: 'tick' })
    tick() {
      seen.ticks += 1;
    }

    @JobHandler('short')
    short() {
      seen.jobs += 1;
    }

    @JobHandler('write')
    async write({ data }) {
      seen.jobs += 1;
      await this.db.query('INSERT INTO log (entry) VALUES (?)', [data]);
    }

    @JobHandler('long')
    async long({ signal }) {
      seen.longJobs.push(signal);
      await untilAborted(signal);
    }

    @JobHandler('import')
    async import({ signal }) {
      while (!signal.aborted) await this.db.transaction(() => sleep(3_000));
    }

    @Singleton({ name: 'single' })
    single({ signal }) {
      seen.singletons.push(signal);
    }

    @OnHeartbeat()
    heartbeat() {
      seen.heartbeats += 1;
    }

    @ReadinessCheck('log')
    async check() {
      await this.db.query('SELECT count(*) FROM log');
    }
  }
  const imports = [
    ClusterScheduleModule.forRoot({ leaseTtlMs: ttlMs }),
    ClusterLocksModule.forRoot({ ttlMs }),
    ClusterQueueModule.forRoot({ leaseTtlMs: ttlMs, shutdownGraceMs: 10 }),
  ];
  return { metadata: { imports, providers: [Work] }, seen };
}

/** Starts `count` calls on each member, and aborts them when the test ends. */
function backlogOn(members, count, call) {
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const options = { ...FOREVER, signal: stop.signal };
  const calls = members.flatMap(({ db }) =>
    Array.from({ length: count }, (_, index) =>
      db.withOptions(options, () => call(db, index, stop.signal)),
    ),
  );
  const ended = Promise.allSettled(calls);
  onTestFinished(async () => {
    stop.abort();
    await ended;
  });
}

const BACKLOGS = {
  writes: (members) =>
    backlogOn(members, 500, (db, index) =>
      db.transaction(async (manager) => {
        await manager.query('INSERT INTO log (entry) VALUES (?)', [String(index)]);
        await sleep(100);
      }),
    ),
  reads: (members) =>
    backlogOn(members, 20, (db, _, signal) => db.readTransaction(() => untilAborted(signal))),
};

const LAYOUTS = {
  'three members': async (metadata) => (await startCluster(metadata)).members.map(of),
  'the embedded engine': async (metadata) => [
    await startMember(metadata, {}, { heartbeatIntervalMs: 500 }),
  ],
};

describe.each(Object.entries(LAYOUTS))('on %s', (_layout, start) => {
  it.each(Object.entries(BACKLOGS))('a backlog of %s stops nothing else', async (_, overload) => {
    const log = captureLog();
    const { metadata, seen } = application();
    const members = await start(metadata);
    const [first, last] = [members[0], members.at(-1)];
    await first.get(JobQueue).add('long', null);
    await first.command('queue pause', 'short');
    await first.get(JobQueue).add('short', null);
    await expect.poll(() => [seen.longJobs.length, seen.singletons.length]).toEqual([1, 1]);

    overload(members);
    const before = { ...seen };
    // That takes longer than the leases last without a renewal.
    await expect.poll(() => seen.ticks - before.ticks).toBeGreaterThan(TTL_MS / 1_000 + 2);
    await last.command('queue resume', 'short');
    await last.admin().sql("INSERT INTO log (entry) VALUES ('operator')");

    await expect.poll(() => seen.jobs).toBe(1);
    expect(seen.heartbeats).toBeGreaterThan(before.heartbeats);
    expect([...seen.longJobs, ...seen.singletons].map((it) => it.aborted)).toEqual([false, false]);
    expect(log).toEqual([]);
    for (const member of members)
      await expect(member.request('GET', '/core/1.0/readyz')).resolves.toBeDefined();

    await last.command('locks break', 'single');
    await expect.poll(() => seen.singletons.length).toBe(2);
    for (const { db } of members) {
      const { waitingWriters, waitingForConnection } = db.driver.engine.stats;
      expect(waitingWriters + waitingForConnection).toBeGreaterThan(10);
    }
  });
});

it("keeps the order of the application's writes, including those of a job", async () => {
  const { metadata, seen } = application();
  const member = await startMember(metadata);
  await member.get(JobQueue).add('write', 'job', { delayMs: 100 });
  const entries = Array.from({ length: 200 }, (_, index) => String(index));

  await Promise.all(
    entries.map((entry) =>
      member.db.transaction(async (manager) => {
        await manager.query('INSERT INTO log (entry) VALUES (?)', [entry]);
        // Keep the backlog until the job has started.
        if (seen.jobs === 0) await sleep(50);
      }),
    ),
  );

  await expect
    .poll(async () => (await member.sql('SELECT entry FROM log')).map(({ entry }) => entry))
    .toEqual([...entries, 'job']);
});

it('names the job that holds the lock', async () => {
  captureLog();
  // A renewal waits for the job's own transaction, so a short lease would expire and end the job.
  const { metadata } = application(60_000);
  const members = (await startCluster(metadata)).members.map(of);
  await members[0].get(JobQueue).add('import', null);

  backlogOn(members, 2, async (db, _, signal) => {
    while (!signal.aborted) await db.query("INSERT INTO log (entry) VALUES ('request')");
  });

  await expect
    .poll(
      async () => JSON.stringify((await members[0].request('GET', '/core/1.0/overview')).problems),
      { interval: 1_000 },
    )
    .toMatch(/Writers are waiting.*held longest by (probably )?the job \\"import\\"/);
});
