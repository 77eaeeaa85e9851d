/** Members get a new address and a release with a new schema in the same restart. */
import { freeAddress } from '@microcluster/dqlite/free-address';
import { expect, it } from 'vitest';
import { form, online, prepare, restartAs, updatesAt, waiting } from '../upgrades/releases.js';

it('moves a member while the leader waits for its upgrade', async () => {
  await using cluster = await prepare(2, '1');
  await form(cluster.members);
  const [leader, standBy] = [cluster.member(1), cluster.member(2)];
  const addresses = [await freeAddress(), await freeAddress()] as const;
  await restartAs(leader, { RELEASE: '2', MICROCLUSTER_ADDRESS: addresses[0] });
  await waiting(leader, 1);
  await restartAs(standBy, { RELEASE: '2', MICROCLUSTER_ADDRESS: addresses[1] });
  await Promise.all([online(leader), online(standBy)]);

  expect(await updatesAt(standBy)).toEqual(['1,2', 2]);
  const { metadata } = await standBy.request('GET', '/core/1.0/cluster');
  expect(metadata).toMatchObject(addresses.map((address) => ({ address, status: 'ONLINE' })));
});
