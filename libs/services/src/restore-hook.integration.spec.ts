/** After a restore, no member keeps what it has loaded before. */
import { DqliteDataSource } from '@microcluster/dqlite';
import { ClusterEvents, OnRestore } from '@microcluster/nest';
import { TestCluster } from '@microcluster/testing';
import { Injectable } from '@nestjs/common';
import { expect, it, onTestFinished } from 'vitest';
import { ClusterCacheModule, ClusterCacheStore } from './cache/index.js';
import { appModule, of, startCluster, startMember } from './services.fixture.js';

const POLL = { timeout: 20_000 };

@Injectable()
class Entries {
  /** The number of rows that each call of the hook has found. */
  readonly loaded: number[] = [];
  isFailing = false;

  constructor(private readonly database: DqliteDataSource) {}

  @OnRestore()
  async reload() {
    if (this.isFailing) throw new Error('No key');
    this.loaded.push((await this.database.query('SELECT * FROM log')).length);
  }
}

const pendingOf = async ({ request }) =>
  (await request('GET', '/core/internal/report')).pending_restore;

it('runs the hook once on every member, also if it was stopped or partitioned', async () => {
  const daemon = { timeouts: { probe: 1_000 } };
  const cluster = await startCluster({ providers: [Entries] }, { network: true, daemon });
  const leader = await cluster.leader();
  const [second, third] = cluster.members.filter((member) => member !== leader);
  const loaded = () => [leader, second, third].map((member) => member.get(Entries).loaded);
  const { sql, backUp, admin } = of(leader);
  const backup = await backUp();
  await sql(`INSERT INTO log (entry) VALUES ('later')`);
  const events = [];
  second.get(ClusterEvents).on('feature', ({ name }) => events.push(name));

  cluster.partition([leader.number, second.number], [third.number]);
  expect(await admin().restore(backup)).not.toHaveProperty('restartMembers');
  expect(loaded()).toEqual([[0], [0], []]);
  cluster.heal();
  await expect.poll(loaded, POLL).toEqual([[0], [0], [0]]);
  expect(events).toEqual(['backup-restored']);

  await cluster.kill(third.number);
  await admin().restore(backup);
  await cluster.start(third.number);
  await expect.poll(() => sql('SELECT * FROM core_pending_restores'), POLL).toEqual([]);
  expect(loaded()).toEqual([[0, 0], [0, 0], [0]]);
});

it("names the running members without the application's hook, except witnesses", async () => {
  const cluster = await startCluster(
    { imports: [ClusterCacheModule.forRoot()] },
    { members: 4, daemon: ({ number }) => ({ witness: number === 3 }) },
  );
  const member = (number: number) => of(cluster.member(number));
  const backup = await member(1).backUp();
  await cluster.stop(4);

  expect((await member(2).admin().restore(backup)).restartMembers).toEqual(['n1', 'n2']);

  await cluster.start(4);
  await cluster.stop(2);
  await cluster.start(2);
  const rows = () => member(1).sql('SELECT member_id FROM core_pending_restores');
  await expect.poll(rows, POLL).toEqual([{ member_id: 1 }]);
  const pending = await Promise.all([1, 2, 3, 4].map((number) => pendingOf(member(number))));
  expect(pending).toEqual([{ restart: 'manual', hook_failed: false }, ...Array(3)]);
});

it('names a member whose hook fails, and retries the hook', async () => {
  const member = await startMember({ providers: [Entries] }, {}, { heartbeatIntervalMs: 200 });
  const entries = member.get(Entries);
  entries.isFailing = true;

  expect((await member.admin().restore(await member.backUp())).restartMembers).toHaveLength(1);
  expect(await pendingOf(member)).toEqual({ restart: 'manual', hook_failed: true });

  entries.isFailing = false;
  await expect.poll(() => pendingOf(member), POLL).toBeUndefined();
  expect(entries.loaded).toEqual([0]);
});

it("clears the caches after a restore, before the application's hook, and after a reset", async () => {
  const results = new Set<string>();
  const queryCache = { connect() {}, disconnect() {}, clear: async () => results.clear() };
  const seen = [];
  const cached = async () => [results.size, await member.get(ClusterCacheStore).get('key')];
  const application = appModule(
    { imports: [ClusterCacheModule.forRoot()] },
    {
      typeorm: { cache: { provider: () => queryCache } },
      hooks: {
        restore: async ({ state }) => void (state.name === 'n2' && seen.push(await cached())),
      },
    },
  );
  const cluster = await TestCluster.create(application, { members: 2 });
  onTestFinished(() => cluster.close());
  const [first, member] = cluster.members.map(of);
  const fill = () => member.get(ClusterCacheStore).set('key', results.add('result').size);

  await fill();
  await member.admin().restore(await member.backUp());
  expect(seen).toEqual([[0, undefined]]);

  await fill();
  await first.admin().removeClusterMember('n2');
  await expect.poll(cached, POLL).toEqual([0, undefined]);
});
