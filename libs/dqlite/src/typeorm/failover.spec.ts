/** Tests the data source on three nodes when the leader stops. */
import { afterEach, expect, it } from 'vitest';
import { startCluster, type TestCluster } from '../client/node.fixture.js';
import { Item } from '../../test/typeorm-contract/entities.fixture.js';
import { DqliteDataSource } from './data-source.js';
import { DqliteEngine } from '../engine/dqlite-engine.js';

let cluster: TestCluster | undefined;
afterEach(async () => {
  await cluster?.[Symbol.asyncDispose]();
  cluster = undefined;
});

it('retries a transaction after a failover, and commits only the second attempt', async () => {
  const nodes = await startCluster(3);
  cluster = nodes;
  const engine = new DqliteEngine({ client: nodes.client() });
  const dataSource = new DqliteDataSource({ engine, entities: [Item], synchronize: true });
  await dataSource.initialize();
  const attempts: number[] = [];

  const name = await dataSource.retryableTransaction(async (manager) => {
    attempts.push(attempts.length + 1);
    const item = await manager.save(Item, { name: `attempt ${attempts.length}` });
    if (attempts.length === 1) await nodes.stopLeader();
    await manager.count(Item);
    return item.name;
  });

  expect(attempts).toEqual([1, 2]);
  expect(name).toBe('attempt 2');
  const items = await dataSource.getRepository(Item).find();
  expect(items.map((item) => item.name)).toEqual(['attempt 2']);
  await dataSource.destroy();
});
