/** The configuration that a test cluster passes to the hooks of a bootstrap or join. */
import { expect, it, onTestFinished } from 'vitest';
import { ItemsAppModule } from '../items.fixture.js';
import { makeTemporaryDirectory, removeTemporaryDirectory } from '../temporary-directory.js';
import { TestCluster, type ClusterMember } from './index.js';
import { compileItems } from './process/compiled-items.fixture.js';

const options = { form: false, config: { item: 'default' } };

async function storedItems({ client }: ClusterMember): Promise<string[]> {
  const items = (await client.request('GET', '/1.0/items')) as { name: string }[];
  return items.map(({ name }) => name);
}

it("replaces the cluster's configuration for one call", async () => {
  await using cluster = await TestCluster.create(ItemsAppModule, { ...options, members: 4 });
  await cluster.bootstrap(2, { config: { item: 'first' } });
  await cluster.join(1, { through: 2, config: { item: 'second' } });
  await cluster.join(3, { config: {} });
  await cluster.join(4, 2);
  expect(await storedItems(cluster.member(1))).toEqual(['first', 'second', 'default']);
});

it('reaches members in separate processes', async () => {
  const directory = await makeTemporaryDirectory();
  onTestFinished(() => removeTemporaryDirectory(directory));
  const application = { file: await compileItems(directory), export: 'ItemsAppModule' };
  await using cluster = await TestCluster.create(application, { ...options, members: 2 });
  await cluster.bootstrap(1, { config: { item: 'first' } });
  await cluster.join(2, { config: { item: 'second' } });
  expect(await storedItems(cluster.member(1))).toEqual(['first', 'second']);
});
