/** An application that occupies its connections or its event loop must not disturb its daemon. */
import { DataSource } from 'typeorm';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Item, ItemsAppModule } from '../items.fixture.js';
import { TestCluster } from './index.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.create(ItemsAppModule);
});
afterAll(() => cluster.close());

it('keeps the daemon working while the application holds every connection', async () => {
  const member = await cluster.leader();
  const dataSource = member.get(DataSource);
  const runners = Array.from({ length: 8 }, () => dataSource.createQueryRunner());
  for (const runner of runners) await runner.connect();
  const heartbeats = async () => {
    const members = await member.client.clusterMembers();
    return Math.max(...members.map(({ last_heartbeat: time }) => time.getTime()));
  };

  try {
    const before = await heartbeats();
    await expect.poll(heartbeats).toBeGreaterThan(before);
    expect((await member.inject({ url: '/core/1.0/readyz' })).statusCode).toBe(200);
  } finally {
    for (const runner of runners) await runner.release();
  }
});

it("keeps the leader's transaction through a pause that would otherwise end its leadership", async () => {
  const dataSource = (await cluster.leader()).get(DataSource);

  await dataSource.transaction(async (manager) => {
    await manager.insert(Item, { name: 'before the pause' });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5_000);
    await manager.insert(Item, { name: 'after the pause' });
  });

  expect(await dataSource.manager.count(Item)).toBe(2);
});
